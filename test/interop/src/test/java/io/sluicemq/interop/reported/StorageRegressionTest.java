package io.sluicemq.interop.reported;

import static io.sluicemq.interop.lab.InteropFixture.table;
import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.BuiltinExchangeType;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.BugReport;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Regression tests for paging and recovery. Each test restarts embedded brokers on one data directory. Cases that need
 * a killed process are in the crash tests.
 */
@Tag("full")
class StorageRegressionTest {

    private static final int SEGMENT_BYTES = 1 << 20;
    private static final int SEAL_BYTES = 24;
    private static final BasicProperties PERSISTENT = new BasicProperties.Builder().deliveryMode(2).build();

    @TempDir
    Path temp;

    private Path data() {
        return temp.resolve("data");
    }

    /** Starts a broker on the test's data directory, with 1 MiB segments. */
    private EmbeddedBroker start(String messageMemory) throws IOException {
        Path config = Files.writeString(temp.resolve("broker.yaml"),
                "storage:\n  segment-size: 1MiB\nlimits:\n  message-memory: " + messageMemory + "\n");
        return EmbeddedBroker.start(builder -> builder.config(config).data(data()));
    }

    private static Channel confirming(InteropFixture lab) throws Exception {
        Channel channel = lab.connect().createChannel();
        channel.confirmSelect();
        return channel;
    }

    private static byte[] body(int number, int bytes) {
        byte[] body = Arrays.copyOf((number + ":").getBytes(StandardCharsets.US_ASCII), bytes);
        Arrays.fill(body, (number + ":").length(), bytes, (byte) 'b');
        return body;
    }

    private static int number(byte[] body) {
        String text = new String(body, StandardCharsets.US_ASCII);
        return Integer.parseInt(text.substring(0, text.indexOf(':')));
    }

    private static void publish(Channel channel, String exchange, String key, int from, int to, int bytes)
            throws Exception {
        for (int i = from; i < to; i++) {
            channel.basicPublish(exchange, key, PERSISTENT, body(i, bytes));
        }
        channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
    }

    /** Consumes numbered messages and checks their order. */
    private static void take(InteropFixture lab, String queue, int from, int to) throws Exception {
        Channel channel = lab.connect().createChannel();
        channel.basicQos(500);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        for (int i = from; i < to; i++) {
            var delivery = mailbox.next();
            assertThat(number(delivery.getBody())).isEqualTo(i);
            if (i % 100 == 99 || i == to - 1) {
                channel.basicAck(delivery.getEnvelope().getDeliveryTag(), true);
            }
        }
        channel.basicCancel(mailbox.tag());
        channel.getConnection().close();
    }

    private List<Path> segments() throws IOException {
        try (Stream<Path> files = Files.list(data().resolve("log"))) {
            return files.filter(file -> file.toString().endsWith(".log")).sorted().toList();
        }
    }

    @Test
    @BugReport("ARTEMIS-2123")
    @Spec("RabbitMQ paging of queues")
    @Tag("extended")
    void shouldReclaimDiskSpaceWhenTheLastSubscriberCatchesUp() throws Exception {
        try (EmbeddedBroker broker = start("4MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            Channel channel = confirming(lab);
            channel.exchangeDeclare("news", BuiltinExchangeType.FANOUT, true);
            for (String queue : List.of("one", "two")) {
                channel.queueDeclare(queue, true, false, false, null);
                channel.queueBind(queue, "news", "");
            }
            publish(channel, "news", "", 0, 5_000, 2_000);
            take(lab, "one", 0, 5_000);
            channel.queueUnbind("one", "news", "");
            publish(channel, "news", "", 5_000, 8_000, 2_000);
            assertThat(segments()).hasSizeGreaterThan(15);

            take(lab, "two", 0, 8_000);

            // The space must be reclaimed without further client activity.
            await().until(() -> segments().size() < 4);
            assertReaches(() -> broker.counters().messageBytes(), 0);
            channel.queueDelete("one");
            channel.queueDelete("two");
            channel.exchangeDelete("news");
            lab.cleanUp();
        }
    }

    /** Covers a limit change across a restart, not a change at run time. */
    @Test
    @BugReport("hornetq/hornetq#2121")
    @Spec("RabbitMQ paging of queues")
    void shouldPreserveOrderAfterLimitsChange() throws Exception {
        try (EmbeddedBroker broker = start("1MiB")) {
            Channel channel = confirming(InteropFixture.at(broker));
            channel.queueDeclare("orders", true, false, false, null);
            publish(channel, "", "orders", 0, 20_000, 200);
        }
        try (EmbeddedBroker broker = start("100MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            take(lab, "orders", 0, 8_000);
            publish(confirming(lab), "", "orders", 20_000, 25_000, 200);
        }
        try (EmbeddedBroker broker = start("1MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            publish(confirming(lab), "", "orders", 25_000, 30_000, 200);
            take(lab, "orders", 8_000, 30_000);
            lab.connect().createChannel().queueDelete("orders");
            lab.cleanUp();
        }
    }

    @Test
    @BugReport("cloudamqp/lavinmq#1760")
    @Spec("RabbitMQ x-message-ttl")
    void shouldKeepMessagesWithATtlAcrossRestarts() throws Exception {
        int messages = 1_000;
        Map<String, Object> anHour = Map.of("x-message-ttl", 3_600_000);
        try (EmbeddedBroker broker = start("10MiB")) {
            Channel channel = confirming(InteropFixture.at(broker));
            channel.queueDeclare("hour", true, false, false, anHour);
            publish(channel, "", "hour", 0, messages, 10_000);
            assertThat(segments()).hasSizeGreaterThanOrEqualTo(10);
        }
        start("10MiB").close();
        try (EmbeddedBroker broker = start("10MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            Channel channel = confirming(lab);
            channel.queueDeclare("hour", true, false, false, anHour);
            publish(channel, "", "hour", messages, messages + 1, 10_000);
            take(lab, "hour", 0, messages + 1);
            channel.queueDelete("hour");
            lab.cleanUp();
        }
    }

    /** The part of the report about a file that is filled to its last byte. */
    @Test
    @BugReport("cloudamqp/lavinmq#1910")
    @Spec("RabbitMQ durable queues")
    void shouldContinueAfterAnExactlyFullObsoleteSegment() throws Exception {
        try (EmbeddedBroker broker = start("10MiB")) {
            Channel channel = confirming(InteropFixture.at(broker));
            channel.queueDeclare("orders", true, false, false, null);
            publish(channel, "", "orders", 0, 90, 10_000);
            Path file = segments().getFirst();
            int before = settledEnd(file);
            publish(channel, "", "orders", 90, 91, 10_000);
            int beside = settledEnd(file) - before - 10_000;
            // The message record, rounded up to 8 bytes, plus the marker that an idle journal appends.
            int left = SEGMENT_BYTES - SEAL_BYTES - settledEnd(file);
            publish(channel, "", "orders", 91, 92, left - beside / 8 * 8 + 16);
            publish(channel, "", "orders", 92, 93, 1_000);
            byte[] bytes = Files.readAllBytes(file);
            assertThat(bytes[SEGMENT_BYTES - SEAL_BYTES]).as("seal length at the end of a full segment")
                    .isEqualTo((byte) 20);

            take(InteropFixture.at(broker), "orders", 0, 93);
        }
        try (EmbeddedBroker broker = start("10MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            Channel channel = confirming(lab);
            publish(channel, "", "orders", 0, 10, 100);
            take(lab, "orders", 0, 10);
            channel.queueDelete("orders");
            lab.cleanUp();
        }
    }

    /** Returns the end of a segment's data once it has been stable for longer than the idle marker's delay. */
    private static int settledEnd(Path file) {
        int[] last = {-1};
        await().pollInterval(Duration.ofMillis(150)).until(() -> {
            int end = end(Files.readAllBytes(file));
            boolean settled = end == last[0];
            last[0] = end;
            return settled;
        });
        return last[0];
    }

    private static int end(byte[] bytes) {
        int end = bytes.length;
        while (end > 0 && bytes[end - 1] == 0) {
            end--;
        }
        return (end + 7) / 8 * 8;
    }

    @Test
    @BugReport("rabbitmq/rabbitmq-server#4831")
    @Spec("0-9-1 §4.2.5.5")
    void shouldKeepHeadersOfEveryTypeOverARestart() throws Exception {
        Map<String, Object> headers = PublishRegressionTest.headersOfEveryType();
        try (EmbeddedBroker broker = start("10MiB")) {
            Channel channel = confirming(InteropFixture.at(broker));
            channel.queueDeclare("orders", true, false, false, table("x-max-length", 10));
            channel.basicPublish("", "orders", PERSISTENT.builder().headers(headers).build(),
                    InteropFixture.bytes("m"));
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        try (EmbeddedBroker broker = start("10MiB")) {
            InteropFixture lab = InteropFixture.at(broker);
            Channel channel = lab.connect().createChannel();
            GetResponse got = channel.basicGet("orders", true);
            PublishRegressionTest.shouldBe(got.getProps().getHeaders(), headers);
            channel.queueDelete("orders");
            lab.cleanUp();
        }
    }
}
