package io.sluicemq.crash;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.harness.BrokerProcess;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Broker and client behaviour when the disk is full or a write fails. */
@Tag("full")
class FullDiskTest {

    private static final String QUEUE = "orders";
    private static final int DISK_MEBIBYTES = 16;
    private static final int MESSAGE_BYTES = 10_000;

    @TempDir
    Path temp;

    private final List<AutoCloseable> opened = new ArrayList<>();
    private TmpfsDisk disk;
    private int starts;

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : opened.reversed()) {
            each.close();
        }
    }

    private <T extends AutoCloseable> T closing(T each) {
        opened.add(each);
        return each;
    }

    private Path data() {
        return (disk == null ? temp : disk.path()).resolve("data");
    }

    private Path log() {
        return temp.resolve("broker-" + starts + ".log");
    }

    private void mountSmallDisk() throws Exception {
        disk = closing(TmpfsDisk.mount(temp.resolve("small"), DISK_MEBIBYTES));
    }

    private BrokerProcess start(String freeLimit) throws Exception {
        starts++;
        Path config = Files.writeString(temp.resolve("broker.yaml"),
                "storage:\n  segment-size: 1MiB\n  disk-free-limit: " + freeLimit + "\n");
        return closing(BrokerProcess.serve(log(), "--data", data().toString(), "--config", config.toString()));
    }

    private void shouldHaveLoggedNoError() throws IOException {
        assertThat(Files.readAllLines(log())).noneMatch(line -> line.contains(" ERROR "));
    }

    private static List<Long> numbers(long from, long to) {
        return LongStream.range(from, to).boxed().toList();
    }

    /** Publishes numbered messages on its own thread and connection, and tracks confirms. */
    private final class Publisher {

        private final BlockingQueue<String> blocked = new LinkedBlockingQueue<>();
        private final BlockingQueue<String> unblocked = new LinkedBlockingQueue<>();
        private final CompletableFuture<Void> done = new CompletableFuture<>();
        /** All lower message numbers are confirmed. */
        private volatile long confirmedBelow;

        Publisher(BrokerProcess broker, int from, int to) throws Exception {
            Connection connection = CrashLoadClient.connect(broker.port());
            opened.add(connection::abort);
            connection.addBlockedListener(blocked::add, () -> unblocked.add("unblocked"));
            Channel channel = connection.createChannel();
            channel.queueDeclare(QUEUE, true, false, false, Map.of());
            channel.confirmSelect();
            channel.addConfirmListener((tag, multiple) -> confirmed(from, tag, multiple),
                    (tag, multiple) -> done.completeExceptionally(new IllegalStateException(tag + " was refused")));
            confirmedBelow = from;
            Thread.ofPlatform().daemon().start(() -> {
                try {
                    for (int number = from; number < to; number++) {
                        channel.basicPublish("", QUEUE, ConfirmingProducer.properties(true),
                                VerifiableBody.of(number, MESSAGE_BYTES));
                    }
                    channel.waitForConfirmsOrDie();
                    done.complete(null);
                } catch (IOException | InterruptedException | ShutdownSignalException e) {
                    done.completeExceptionally(e);
                }
            });
        }

        private void confirmed(int from, long tag, boolean multiple) {
            long number = from + tag - 1;
            if (number < confirmedBelow || !multiple && number != confirmedBelow) {
                done.completeExceptionally(new IllegalStateException("confirm " + tag + " after " + confirmedBelow));
            }
            confirmedBelow = number + 1;
        }

        String awaitBlocked() throws InterruptedException {
            String reason = blocked.poll(TestDeadline.SECONDS, SECONDS);
            assertThat(reason).as("why the publisher is blocked").isNotNull();
            return reason;
        }

        void awaitUnblocked() throws InterruptedException {
            assertThat(unblocked.poll(TestDeadline.SECONDS, SECONDS)).as("the unblocked notification").isNotNull();
        }

        void shouldFinish() {
            assertThat(done).succeedsWithin(TestDeadline.SECONDS, SECONDS);
        }
    }

    /** Uses a new connection, because a blocked publisher gets no responses. */
    private static int ready(BrokerProcess broker) throws Exception {
        try (Connection connection = CrashLoadClient.connect(broker.port())) {
            return connection.createChannel().queueDeclarePassive(QUEUE).getMessageCount();
        }
    }

    private List<Long> take(BrokerProcess broker, int count) throws Exception {
        Connection connection = CrashLoadClient.connect(broker.port());
        opened.add(connection::abort);
        Channel channel = connection.createChannel();
        channel.basicQos(100);
        DeliveryBuffer inbox = new DeliveryBuffer(channel);
        channel.basicConsume(QUEUE, false, inbox);
        List<Long> numbers = new ArrayList<>();
        while (numbers.size() < count) {
            DeliveryBuffer.Delivery delivery = inbox.next(TestDeadline.MILLIS);
            assertThat(delivery).as("message %s of %s", numbers.size(), count).isNotNull();
            numbers.add(VerifiableBody.read(delivery.body()));
            channel.basicAck(delivery.tag(), false);
        }
        // The response proves that the acks were read.
        channel.queueDeclarePassive(QUEUE);
        connection.close();
        return numbers;
    }

    /** Much more data than the disk's capacity passes through, and only the consumer frees space. */
    @Test
    void shouldBlockPublishersUntilConsumersFreeSpace() throws Exception {
        mountSmallDisk();
        int messages = 3_000;
        try (BrokerProcess broker = start("0")) {
            Publisher publisher = new Publisher(broker, 0, messages);
            assertThat(publisher.awaitBlocked()).contains("disk");

            assertThat(take(broker, messages)).isEqualTo(numbers(0, messages));

            publisher.shouldFinish();
            publisher.awaitUnblocked();
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
        }
    }

    @Test
    void shouldBlockOnlyPersistentMessagesWhenAnotherProgramFillsTheDisk() throws Exception {
        String freeLimit = "4MiB";
        mountSmallDisk();
        int messages = 3_000;
        try (BrokerProcess broker = start(freeLimit)) {
            Publisher publisher = new Publisher(broker, 0, messages);
            assertThat(publisher.awaitBlocked()).contains("disk");
            assertThat(publisher.done).isNotDone();
            assertThat(publisher.confirmedBelow).isLessThan((DISK_MEBIBYTES << 20) / MESSAGE_BYTES);

            disk.fill(Long.MAX_VALUE);
            await().until(() -> Files.readString(log()).contains("Journal is full"));

            // Topology changes still work.
            CrashTestMessages.onChannel(broker, channel -> {
                channel.queueDeclare("another", true, false, false, Map.of());
                channel.queueBind("another", "amq.topic", "#");
                channel.queueDelete("another");
            });
            // Transient messages continue; a persistent one blocks its connection.
            Connection other = CrashLoadClient.connect(broker.port());
            opened.add(other::abort);
            BlockingQueue<String> output = new LinkedBlockingQueue<>();
            other.addBlockedListener(output::add, () -> output.add("unblocked"));
            Channel channel = other.createChannel();
            String transientQueue = channel.queueDeclare().getQueue();
            channel.confirmSelect();
            channel.basicPublish("", transientQueue, ConfirmingProducer.properties(false), VerifiableBody.of(1, 100));
            assertThat(channel.waitForConfirms(TestDeadline.MILLIS)).isTrue();
            assertThat(output).isEmpty();
            // The message expires, so that it does not keep a segment in use.
            channel.queueDeclare("durable", true, false, false, Map.of("x-message-ttl", 0));
            channel.basicPublish("", "durable", ConfirmingProducer.properties(true), VerifiableBody.of(2, 100));
            assertThat(output.poll(TestDeadline.SECONDS, SECONDS)).contains("disk").contains(disk.path().toString());

            disk.clear();
            assertThat(take(broker, messages)).isEqualTo(numbers(0, messages));

            publisher.shouldFinish();
            publisher.awaitUnblocked();
            assertThat(channel.waitForConfirms(TestDeadline.MILLIS)).isTrue();
            assertThat(output.poll(TestDeadline.SECONDS, SECONDS)).isEqualTo("unblocked");
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
            assertThat(Files.readAllLines(log())).anyMatch(
                    line -> line.contains("Journal is full; not accepting messages: ")
                            && line.contains("disk-free-limit"));
        }
        try (BrokerProcess broker = start(freeLimit)) {
            assertThat(CrashTestMessages.drain(broker, QUEUE)).isEmpty();
        }
    }

    /** Acknowledging a few messages barely grows the journal, but must still free disk space. */
    @Test
    @Tag("extended")
    void shouldResumeWhenFewLargeMessagesAreTaken() throws Exception {
        mountSmallDisk();
        try (BrokerProcess broker = start("0")) {
            int taken = 8;
            Connection connection = CrashLoadClient.connect(broker.port());
            opened.add(connection::abort);
            BlockingQueue<String> states = new LinkedBlockingQueue<>();
            connection.addBlockedListener(states::add, () -> states.add("unblocked"));
            Channel channel = connection.createChannel();
            channel.queueDeclare(QUEUE, true, false, false, Map.of());
            channel.confirmSelect();
            Thread.ofPlatform().daemon().start(() -> {
                try {
                    for (int number = 0; number < taken * 3; number++) {
                        channel.basicPublish("", QUEUE, ConfirmingProducer.properties(true),
                                VerifiableBody.of(number, 1_500_000));
                    }
                } catch (IOException e) {
                    states.add("failed: " + e);
                }
            });
            assertThat(states.poll(TestDeadline.SECONDS, SECONDS)).contains("disk");
            int ready = ready(broker);

            assertThat(take(broker, ready)).isEqualTo(numbers(0, ready));

            assertThat(states.poll(TestDeadline.SECONDS, SECONDS)).isEqualTo("unblocked");
            // The client cannot close while the rest of the messages fill the disk and block its socket again.
            for (long number = ready; number < taken * 3; number++) {
                assertThat(take(broker, 1)).containsExactly(number);
            }
            connection.abort();
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
        }
    }

    /** The upload pauses its connection, and with it the acknowledgements that could free the disk. */
    @Test
    @Tag("extended")
    void shouldFailTheUploadOfAConnectionThatAlsoConsumes() throws Exception {
        mountSmallDisk();
        try (BrokerProcess broker = start("0")) {
            Connection connection = CrashLoadClient.connect(broker.port());
            opened.add(connection::abort);
            Channel consuming = connection.createChannel();
            consuming.queueDeclare(QUEUE, true, false, false, Map.of());
            consuming.basicConsume(QUEUE, false, (_, _) -> {}, _ -> {});
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            for (int number = 0; number < 6; number++) {
                channel.basicPublish(
                        "", QUEUE, ConfirmingProducer.properties(true), VerifiableBody.of(number, 1_500_000));
                channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            }

            // A body that still fits would be blocked as a complete publish, which does not pause the connection.
            assertThatThrownBy(() -> {
                channel.basicPublish("", QUEUE, ConfirmingProducer.properties(true), VerifiableBody.of(6, 8_000_000));
                channel.waitForConfirms(TestDeadline.MILLIS);
            }).hasMessageContaining("cannot store the message body");

            consuming.basicAck(0, true);
            assertThat(consuming.queueDelete(QUEUE).getMessageCount()).isZero();
        }
    }

    @Test
    @Tag("extended")
    void shouldResumeWhenSpaceIsFreedExternally() throws Exception {
        mountSmallDisk();
        disk.fill(8 << 20);
        int messages = 900;
        try (BrokerProcess broker = start("1MiB")) {
            Publisher publisher = new Publisher(broker, 0, messages);
            publisher.awaitBlocked();
            long before = publisher.confirmedBelow;

            disk.clear();

            publisher.awaitUnblocked();
            publisher.shouldFinish();
            assertThat(publisher.confirmedBelow).isEqualTo(messages).isGreaterThan(before);
            assertThat(take(broker, messages)).isEqualTo(numbers(0, messages));
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
        }
    }

    @Test
    void shouldRecoverConfirmedMessagesOnAFullDisk() throws Exception {
        mountSmallDisk();
        long confirmed;
        try (BrokerProcess broker = start("0")) {
            Publisher publisher = new Publisher(broker, 0, 3_000);
            publisher.awaitBlocked();
            // Messages written before the disk filled up are still confirmed.
            await().until(() -> publisher.confirmedBelow > 0);
            disk.fill(Long.MAX_VALUE);
            broker.kill();
            confirmed = publisher.confirmedBelow;
        }
        try (BrokerProcess broker = start("0")) {
            Publisher publisher = new Publisher(broker, 10_000, 10_100);
            publisher.awaitBlocked();
            List<Long> kept = take(broker, (int) confirmed);
            assertThat(kept).isEqualTo(numbers(0, confirmed));
            disk.clear();
            publisher.shouldFinish();
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
        }
    }

    /** The broker must start, because consumers can free space. */
    @Test
    void shouldStartBelowTheDiskFreeLimitAndBlockPublishers() throws Exception {
        try (BrokerProcess broker = start("0")) {
            CrashTestMessages.publish(broker, QUEUE, 0, 10, 100);
            assertThat(broker.stop()).isZero();
        }
        // This is the largest limit that the broker accepts, so other data of 4 MiB takes the free space below it.
        Files.write(temp.resolve("other"), new byte[8 << 20]);
        try (BrokerProcess broker = start(Long.toString(temp.toFile().getTotalSpace() - (4 << 20)))) {
            Publisher publisher = new Publisher(broker, 10, 20);
            assertThat(publisher.awaitBlocked()).contains("below the disk-free-limit of ");
            assertThat(take(broker, 10)).isEqualTo(numbers(0, 10));
            assertThat(publisher.confirmedBelow).isEqualTo(10);
            assertThat(broker.stop()).isZero();
            shouldHaveLoggedNoError();
        }
    }

    /** A file size limit set at run time simulates a write failure. */
    @Test
    void shouldStopWhenAWriteFails() throws Exception {
        String failure;
        long confirmed;
        try (BrokerProcess broker = start("0")) {
            CrashTestMessages.publish(broker, QUEUE, 0, 10, MESSAGE_BYTES);
            Publisher publisher = new Publisher(broker, 10, 100_000);
            Connection other = CrashLoadClient.connect(broker.port());
            opened.add(other::abort);
            CompletableFuture<ShutdownSignalException> ended = new CompletableFuture<>();
            other.addShutdownListener(ended::complete);
            try {
                failure = TmpfsDisk.command("prlimit", "--pid", Long.toString(broker.jvm().pid()), "--fsize=300000");
            } catch (IOException e) {
                failure = e.getMessage();
            }
            assumeTrue(failure.isEmpty(), "Missing prerequisite: prlimit (Debian package util-linux): " + failure);

            assertThat(broker.jvm().exitCode()).isEqualTo(1);

            assertThat(ended).succeedsWithin(TestDeadline.SECONDS, SECONDS)
                    .satisfies(signal -> assertThat(((AMQP.Connection.Close) signal.getReason()).getReplyCode())
                            .isEqualTo(AMQP.CONNECTION_FORCED));
            assertThat(publisher.done).failsWithin(TestDeadline.DURATION).withThrowableOfType(ExecutionException.class);
            confirmed = publisher.confirmedBelow;
            assertThat(Files.readAllLines(log())).anyMatch(line -> line.contains("ERROR")
                    && line.contains("Stopping the broker because the journal failed: "));
        }
        try (BrokerProcess broker = start("0")) {
            assertThat(CrashTestMessages.drain(broker, QUEUE)).startsWith(numbers(0, confirmed).toArray(Long[]::new));
            assertThat(broker.stop()).isZero();
        }
    }
}
