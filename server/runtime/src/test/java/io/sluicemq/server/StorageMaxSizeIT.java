package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.metadata.config.LimitConfigKeys;
import io.sluicemq.metadata.config.StorageConfigKeys;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Client-visible behaviour when the journal reaches {@code storage.max-size}. */
@Tag("full")
class StorageMaxSizeIT {

    private static final int MESSAGES = 1_000;
    private static final long MAX_BYTES = 6 << 20;

    @TempDir
    Path dir;

    @Test
    void shouldBlockProducersAtMaxSizeUntilSpaceIsReclaimed() throws Exception {
        try (InternalBroker broker = InternalBroker.builder()
                .port(0)
                .data(dir)
                .storage(StorageConfigKeys.SEGMENT_SIZE, 1L << 20)
                .storage(StorageConfigKeys.STORAGE_MAX_SIZE, MAX_BYTES)
                .limit(LimitConfigKeys.MAX_MESSAGE_SIZE, 100_000L)
                .start();
                Connection publishing = connect(broker);
                Connection consuming = connect(broker)) {
            BlockingQueue<String> states = new LinkedBlockingQueue<>();
            publishing.addBlockedListener(states::add, () -> states.add("unblocked"));
            Channel publisher = publishing.createChannel();
            publisher.queueDeclare("q", true, false, false, null);
            publisher.confirmSelect();
            CompletableFuture<Void> confirmed = publish(publisher);

            assertThat(states.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)).containsAnyOf("share of the disk",
                    "storage.max-size");
            assertThat(confirmed).isNotDone();
            Channel consumer = consuming.createChannel();
            int taken = 0;
            long largest = 0;
            while (taken < MESSAGES) {
                GetResponse message = consumer.basicGet("q", false);
                if (message != null) {
                    consumer.basicAck(message.getEnvelope().getDeliveryTag(), false);
                    taken++;
                    largest = Math.max(largest, taken % 50 == 0 ? logBytes() : 0);
                }
            }

            assertThat(confirmed).succeedsWithin(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertThat(states.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)).isEqualTo("unblocked");
            // Records that free space may use one extra segment.
            assertThat(largest).isLessThanOrEqualTo(MAX_BYTES + (1 << 20));
        }
    }

    /** The first run has segments of 8 MiB. The last limit is the smallest that the configuration accepts. */
    @ParameterizedTest
    @ValueSource(longs = {16 << 20, 4 << 20})
    void shouldWorkAfterTheMaxSizeHasBeenLowered(long maxBytes) throws Exception {
        try (InternalBroker broker =
                InternalBroker.builder().port(0).data(dir).storage(StorageConfigKeys.SEGMENT_SIZE, 8L << 20).start();
                Connection connection = connect(broker)) {
            Channel channel = connection.createChannel();
            channel.confirmSelect();
            channel.queueDeclare("kept", true, false, false, null);
            channel.basicPublish("", "kept", MessageProperties.PERSISTENT_BASIC, new byte[] {7});
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }

        try (InternalBroker broker = InternalBroker.builder().port(0).data(dir)
                .storage(StorageConfigKeys.STORAGE_MAX_SIZE, maxBytes).start();
                Connection publishing = connect(broker);
                Connection consuming = connect(broker)) {
            Channel consumer = consuming.createChannel();
            consumer.queueDeclare("q", true, false, false, null);
            consumer.basicConsume("q", true, (_, _) -> {}, _ -> {});
            Channel publisher = publishing.createChannel();
            publisher.confirmSelect();

            assertThat(publish(publisher)).succeedsWithin(TestDeadline.SECONDS, TimeUnit.SECONDS);
            assertThat(consumer.basicGet("kept", true).getBody()).containsExactly(7);
        }
    }

    private static CompletableFuture<Void> publish(Channel channel) {
        CompletableFuture<Void> confirmed = new CompletableFuture<>();
        Thread.ofPlatform().daemon().start(() -> {
            try {
                for (int i = 0; i < MESSAGES; i++) {
                    channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[10_000]);
                }
                channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
                confirmed.complete(null);
            } catch (Exception e) {
                confirmed.completeExceptionally(e);
            }
        });
        return confirmed;
    }

    private long logBytes() throws IOException {
        try (Stream<Path> files = Files.list(dir.resolve("log"))) {
            return files.filter(file -> file.getFileName().toString().contains(".log"))
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
    }

    private static Connection connect(InternalBroker broker) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(broker.amqpUri());
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }
}
