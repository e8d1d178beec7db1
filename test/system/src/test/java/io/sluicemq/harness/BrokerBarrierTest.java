package io.sluicemq.harness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.testkit.MetricsAssertions;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.StallFault;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class BrokerBarrierTest {

    private final EmbeddedBroker broker = EmbeddedBroker.startSmall(builder -> builder.ioThreads(2).httpPort(0));
    private Connection connection;
    private Channel channel;

    @BeforeEach
    void connect() throws Exception {
        connection = RealClients.rabbitMq(broker).newConnection();
        channel = connection.createChannel();
    }

    @AfterEach
    void stop() {
        connection.abort();
        broker.close();
    }

    @Test
    void shouldWaitForWorkThatMovesBetweenLoops() throws Exception {
        int hops = 12;
        try (Connection other = RealClients.rabbitMq(broker).newConnection();
                StallFault fault = new StallFault(broker.server())) {
            for (int i = 0; i < hops; i++) {
                (i % 2 == 0 ? channel : other.createChannel()).queueDeclare("q" + i, true, false, false,
                        Map.of("x-max-length", 0, "x-dead-letter-exchange", "", "x-dead-letter-routing-key",
                                "q" + (i + 1)));
            }
            channel.queueDeclare("q" + hops, true, false, false, null);
            fault.slowDownLoop(1, Duration.ofMillis(10));
            channel.basicPublish("", "q0", MessageProperties.PERSISTENT_BASIC, new byte[1]);

            broker.barrier();

            assertThat(channel.messageCount("q" + hops)).isOne();
        }
    }

    @Test
    void shouldWaitForTheJournal() throws Exception {
        channel.queueDeclare("q", true, false, false, null);
        broker.barrier();
        CompletableFuture<Void> barrier;
        try (StallFault fault = new StallFault(broker.server())) {
            fault.stallDisk();
            barrier = CompletableFuture.runAsync(() -> {
                // A step that the writer began before the fault can still write the first message.
                for (int i = 0; i < 2; i++) {
                    assertThatNoException().isThrownBy(
                            () -> channel.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[1]));
                    broker.barrier();
                }
            }, Thread::startVirtualThread);
            assertThatThrownBy(() -> barrier.get(ShortWait.millis(300), TimeUnit.MILLISECONDS))
                    .isInstanceOf(TimeoutException.class);
        }
        assertThat(barrier).succeedsWithin(TestDeadline.DURATION);
    }

    @Test
    void shouldExpireTheMetrics() throws Exception {
        for (int queues = 1; queues <= 3; queues++) {
            channel.queueDeclare();
            broker.barrier();
            assertThat(MetricsAssertions.valueOf(get("/metrics"), "sluicemq_queues")).isEqualTo(queues);
        }
    }

    @Test
    void shouldExpireTheSnapshotsOfALargeBroker() throws Exception {
        for (int i = 0; i < 1000; i++) {
            channel.queueDeclareNoWait("q" + i, false, true, false, null);
        }
        for (int i = 0; i < 3; i++) {
            channel.queueDeclare("added" + i, false, true, false, null);
            broker.barrier();
            assertThat(get("/api/queues?page=1&page_size=5")).contains("added" + i);
        }
    }

    private String get(String path) throws IOException {
        URLConnection request = URI.create(broker.server().httpUri().orElseThrow() + path).toURL().openConnection();
        request.setRequestProperty("Authorization",
                "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(StandardCharsets.UTF_8)));
        try (InputStream body = request.getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
