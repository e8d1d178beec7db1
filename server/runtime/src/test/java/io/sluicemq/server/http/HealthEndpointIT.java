package io.sluicemq.server.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.PagingFault;
import io.sluicemq.testkit.TestDeadline;
import java.nio.file.Files;
import java.nio.file.Path;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Unauthenticated health checks and metrics during resource alarms. */
@Tag("full")
class HealthEndpointIT {

    @TempDir
    Path dir;

    private InternalBroker start(String yaml) throws Exception {
        Path file = Files.writeString(dir.resolve("sluicemq.yaml"), yaml);
        return InternalBroker.builder().config(file).port(0).httpPort(0).ioThreads(2).start();
    }

    private static Connection connect(InternalBroker broker) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setUri(broker.amqpUri());
        factory.setAutomaticRecoveryEnabled(false);
        return factory.newConnection();
    }

    private static HttpTestClient.Response awaitWarnings(HttpTestClient http, boolean present) {
        return Awaitility.await()
                .until(() -> http.get("/health/ready"), response -> response.json().has("warnings") == present);
    }

    @Test
    void shouldBeLiveAndReady() throws Exception {
        try (InternalBroker broker = start("");
                HttpTestClient http = new HttpTestClient(broker).as(null, null)) {
            assertThat(http.get("/health/live").status()).isEqualTo(200);
            assertThat(http.get("/health/live").json().path("status").asString()).isEqualTo("live");
            assertThat(http.get("/health/ready").status()).isEqualTo(200);
            assertThat(http.get("/health/ready").header("Content-Type")).isEqualTo("application/json");
            assertThat(http.send("POST", "/health/ready", "{}").status()).isIn(401, 405);
        }
    }

    @Test
    void shouldStayReadyWhileJournalIsFull() throws Exception {
        try (InternalBroker broker = start("""
                data: %s
                storage: {segment-size: 1MiB, max-size: 6MiB}
                limits: {max-message-size: 100KB}
                """.formatted(dir.resolve("data")));
                HttpTestClient http = new HttpTestClient(broker).as(null, null);
                Connection publishing = connect(broker);
                Connection consuming = connect(broker)) {
            Channel publisher = publishing.createChannel();
            publisher.queueDeclare("q", true, false, false, null);
            publisher.confirmSelect();
            Thread.ofPlatform().daemon().start(() -> {
                try {
                    for (int i = 0; i < 1_000; i++) {
                        publisher.basicPublish("", "q", MessageProperties.PERSISTENT_BASIC, new byte[10_000]);
                    }
                } catch (Exception e) {
                    throw new AssertionError(e);
                }
            });

            HttpTestClient.Response full = awaitWarnings(http, true);
            assertThat(full.status()).isEqualTo(200);
            assertThat(full.json().path("status").asString()).isEqualTo("ready");
            assertThat(full.json().path("warnings").size()).isEqualTo(1);
            assertThat(full.json().path("warnings").get(0).path("reason").asString()).isEqualTo("journal-full");
            assertThat(full.http().body()).doesNotContain(dir.toString());
            assertThat(http.get("/health/live").status()).isEqualTo(200);
            http.awaitMetrics(scrape -> {
                assertThat(scrape.value("sluicemq_journal_limit_bytes")).isEqualTo(6 << 20);
                assertThat(scrape.value("sluicemq_journal_segment_bytes")).isBetween(3.0 * (1 << 20), 7.0 * (1 << 20));
            });

            Channel consumer = consuming.createChannel();
            int taken = 0;
            while (taken < 1_000) {
                GetResponse message = consumer.basicGet("q", true);
                taken += message == null ? 0 : 1;
            }
            publisher.waitForConfirmsOrDie(TestDeadline.MILLIS);
            awaitWarnings(http, false);
        }
    }

    @Test
    void shouldStayReadyDuringOneQueuesMemoryAlarmAndMeasureIt() throws Exception {
        try (InternalBroker broker = start("limits: {message-memory: 8MiB}");
                HttpTestClient http = new HttpTestClient(broker).as(null, null);
                Connection publishing = connect(broker);
                Connection consuming = connect(broker)) {
            Channel publisher = publishing.createChannel();
            publisher.queueDeclare("q", false, false, false, null);
            PagingFault.inject(broker, "q");
            Thread.ofPlatform().daemon().start(() -> {
                try {
                    for (int i = 0; i < 1_000; i++) {
                        publisher.basicPublish("", "q", null, new byte[20_000]);
                    }
                } catch (Exception e) {
                    throw new AssertionError(e);
                }
            });

            PrometheusScrape alarm = http.awaitMetrics(scrape -> {
                assertThat(scrape.value("sluicemq_resource_alarm")).isEqualTo(1);
                assertThat(scrape.value("sluicemq_resource_alarm_seconds_total")).isPositive();
                assertThat(scrape.value("sluicemq_memory_used_bytes"))
                        .isGreaterThan(0.8 * scrape.value("sluicemq_memory_limit_bytes"));
            });
            assertThat(alarm.value("sluicemq_resource_alarm_all_producers")).isZero();
            assertThat(http.get("/health/ready").status()).isEqualTo(200);
            try (HttpTestClient admin = new HttpTestClient(broker)) {
                String path = "/api/exchanges/%2F/amq.default/publish";
                String start = "{\"payload_encoding\":\"string\",\"properties\":{},\"payload\":\"m\",\"routing_key\":";
                admin.put("/api/queues/%2F/own", "{}");
                assertThat(admin.post(path, start + "\"own\"}").status()).isEqualTo(200);
                assertThat(admin.post(path, start + "\"q\"}").reason()).contains("message memory");
            }

            Channel consumer = consuming.createChannel();
            int taken = 0;
            while (taken < 1_000) {
                GetResponse message = consumer.basicGet("q", true);
                taken += message == null ? 0 : 1;
            }
            http.awaitMetrics(scrape -> assertThat(scrape.value("sluicemq_resource_alarm")).isZero());
        }
    }
}
