package io.sluicemq.interop.full;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.metadata.config.StorageConfigKeys;
import io.sluicemq.server.AddressOptions;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Threads share the channels of one connection, as with Spring's {@code RabbitTemplate}, and some of them are blocked. */
@Tag("full")
class ChannelPoolTest {
    private static final int MESSAGES = 500;

    private final Queue<Channel> pool = new ConcurrentLinkedQueue<>();
    private EmbeddedBroker broker;
    private InteropFixture lab;
    private Connection connection;
    private String blocked;

    private void start(EmbeddedBroker started) throws Exception {
        broker = started;
        lab = InteropFixture.at(broker);
        blocked = lab.queue();
        connection = lab.connect();
    }

    @AfterEach
    void stop() {
        broker.close();
        assertThat(broker.failedTasks()).isZero();
    }

    private Future<?> send(String queue, int count) {
        FutureTask<?> task = new FutureTask<>(() -> {
            for (int i = 0; i < count; i++) {
                Channel channel = pool.poll() instanceof Channel idle ? idle : connection.createChannel();
                channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC,
                        new byte[queue.equals(blocked) ? 1024 : 1]);
                pool.add(channel);
            }
            return null;
        });
        Thread.ofPlatform().daemon().start(task);
        return task;
    }

    private void assertOthersContinue() throws Exception {
        String free = lab.queue();
        send(free, 1).get();
        for (int round = 0; round < 2; round++) {
            for (Future<?> thread : Stream.of(blocked, blocked, free, free, free, free)
                    .map(each -> send(each, MESSAGES))
                    .toList()) {
                thread.get();
            }
        }
        InteropFixture.until("the other queue has all messages", () -> lab.depth(free) == 8 * MESSAGES + 1);
        InteropFixture.until("the rest is parked", () -> lab.counters().parkedMessages() > MESSAGES);
    }

    @Test
    void shouldContinueBesideAFullQueue() throws Exception {
        start(EmbeddedBroker.start(builder -> builder));
        lab.limit(AddressOptions.match(blocked).maxSizeMessages(5).fullPolicy(AddressFullPolicy.BLOCK));
        assertOthersContinue();

        lab.limit();
        InteropFixture.until("no message is lost", () -> lab.depth(blocked) == 4 * MESSAGES);
    }

    @Test
    void shouldContinueBesideARateLimit() throws Exception {
        start(EmbeddedBroker.start(builder -> builder));
        lab.limit(AddressOptions.match(blocked).maxPublishRate(1));
        assertOthersContinue();
    }

    @Test
    void shouldContinueBesideAQueueAtItsDiskShare() throws Exception {
        start(EmbeddedBroker.start(builder -> builder.storage(StorageConfigKeys.SEGMENT_SIZE, 1L << 20)
                .storage(StorageConfigKeys.STORAGE_MAX_SIZE, 64L << 20)));
        Channel filling = lab.connect().createChannel();
        while (lab.counters().parkedMessages() == 0) {
            filling.basicPublish("", blocked, MessageProperties.PERSISTENT_BASIC, new byte[50_000]);
            filling.queueDeclarePassive(blocked);
        }
        assertOthersContinue();
    }
}
