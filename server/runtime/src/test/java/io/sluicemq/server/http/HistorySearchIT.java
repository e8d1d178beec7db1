package io.sluicemq.server.http;

import static io.sluicemq.server.http.HistoryFixture.json;
import static io.sluicemq.server.http.HistoryFixture.persistent;
import static io.sluicemq.server.http.HistoryFixture.steps;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import io.sluicemq.store.JournalBackup;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.TestDeadline;
import java.io.DataOutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/** Searches at the limits of an event's fields, and histories together with other features. */
@Tag("full")
class HistorySearchIT {
    private Path directory;
    private HistoryFixture fixture;

    @BeforeEach
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        fixture = new HistoryFixture(directory, "users: [{name: peer, password: secret, link: true}]");
        fixture.declare("q", Map.of());
    }

    @AfterEach
    void stop() {
        fixture.close();
    }

    private List<String> select(String selector) {
        JsonNode result = fixture.post("trace/%2F", "{^selector^:^" + selector + "^}");
        assertThat(result.path("incomplete")).isEmpty();
        assertThat(result.path("omitted").asInt()).isZero();
        return result.findValuesAsString("message_id");
    }

    @Test
    @ExceedsLimit("Header in the event")
    void shouldEvaluateSelectorsWithAndWithoutTheHeaderInTheEvent() throws Exception {
        fixture.channel.basicPublish("", "q", persistent("small").headers(Map.of("n", 1)).priority(7).deliveryMode(1)
                .expiration("3600000").build(), new byte[5000]);
        fixture.send("q", "other");

        for (String selector : List.of("n < 2", "AMQSize > 5000", "JMSExpiration > 0", "JMSPriority = 7",
                "JMSDeliveryMode = 'NON_PERSISTENT' AND AMQAddress = 'q'")) {
            assertThat(select(selector)).as(selector).containsExactly("small");
        }

        for (int n = 1; n <= 2; n++) {
            fixture.channel.basicPublish("", "q",
                    persistent("large" + n).headers(Map.of("n", n, "padding", "x".repeat(2000))).build(), new byte[0]);
        }
        assertThat(fixture.confirmed()).isTrue();
        assertThat(select("n = 1")).containsExactly("small", "large1");
        assertBystanderIsTraced();
    }

    @Test
    void shouldJoinEventsThatAreFarApart() throws Exception {
        fixture.send("q", "taken", "purged");
        sendOthers();
        fixture.channel.basicGet("q", true);
        sendOthers();
        fixture.channel.queuePurge("q");

        assertThat(steps(fixture.trace("taken")))
                .containsExactly("sent", "enqueued q", "delivered q", "removed q auto-acknowledged");
        assertThat(steps(fixture.trace("purged"))).containsExactly("sent", "enqueued q", "removed q purged");
    }

    /** Fills several slices of the event stream. The confirms keep the events within the recorder's buffer. */
    private void sendOthers() throws Exception {
        for (int n = 1; n <= 5000; n++) {
            fixture.channel.basicPublish("", "q", persistent("x".repeat(200)).build(), new byte[0]);
            assertThat(n % 1000 != 0 || fixture.confirmed()).isTrue();
        }
    }

    private JsonNode traceAsReaderOf(String pattern, String id) {
        fixture.http.put("/api/users/ann", json("{^password^:^secret^,^tags^:^operator^}"));
        fixture.http.put("/api/permissions/%2F/ann", json("{^configure^:^^,^write^:^^,^read^:^" + pattern + "^}"));
        try (HttpTestClient ann = new HttpTestClient(fixture.broker).as("ann", "secret")) {
            return HistoryFixture.post(ann, "trace/%2F", "{^ids^:[^" + id + "^]}");
        }
    }

    @Test
    @ExceedsLimit("Queues listed in")
    void shouldShowALargeFanOutToTheReaderOfAnyOfItsQueues() throws Exception {
        for (int n = 100; n < 400; n++) {
            fixture.channel.queueDeclare("f" + n, false, true, false, null);
            fixture.channel.queueBind("f" + n, "amq.fanout", "");
        }
        fixture.channel.basicPublish("amq.fanout", "", persistent("wide").build(), new byte[0]);
        assertThat(fixture.confirmed()).isTrue();

        List<String> queues = fixture.trace("wide").findValues("routed_to").stream().flatMap(JsonNode::valueStream)
                .map(JsonNode::asString).toList();
        assertThat(queues).hasSize(300).doesNotHaveDuplicates();
        assertThat(steps(traceAsReaderOf(queues.getLast(), "wide")))
                .containsExactly("sent part of a larger fan-out", "enqueued " + queues.getLast() + " transient");
        assertBystanderIsTraced();
    }

    @Test
    void shouldReplayTheLargeMessagesOfATransactionFromABackup(@TempDir Path restored) throws Exception {
        String large = "x".repeat(300_000);
        Channel transacted = fixture.channel.getConnection().createChannel();
        transacted.txSelect();
        transacted.basicPublish("", "q", persistent("undone").deliveryMode(1).build(), large.getBytes(UTF_8));
        transacted.basicPublish("", "q", persistent("undone").build(), large.getBytes(UTF_8));
        transacted.txRollback();
        for (int mode = 1; mode <= 2; mode++) {
            transacted.basicPublish("", "q", persistent("kept").deliveryMode(mode).build(),
                    (large + mode).getBytes(UTF_8));
        }
        transacted.txCommit();
        fixture.channel.queuePurge("q");
        fixture.restart();
        Files.copy(directory.resolve("data/sluicemq.format"),
                Files.createDirectory(restored.resolve("data")).resolve("sluicemq.format"));
        JournalBackup.copy(
                directory.resolve("data/log"), Files.createDirectories(restored.resolve("data/log")),
                (_, _) -> {});

        try (HistoryFixture copy =
                new HistoryFixture(restored, "address-settings: [{match: '#', history-max-age: 1h}]")) {
            assertThat(copy.trace("kept").findValuesAsString("state")).containsExactly("purged", "purged");
            copy.declare("stream", Map.of("x-queue-type", "stream"));
            assertThat(copy.replay("q", "{^queue^:^stream^}").path("processed").asInt()).isEqualTo(2);
            copy.replay("q", "{}");
            assertThat(copy.drain("q")).containsExactlyInAnyOrder(large + 1, large + 2);
        }
    }

    @Test
    void shouldNameTheBridgeAndReplayThroughIt(@TempDir Path other) throws Exception {
        try (HistoryFixture sender = new HistoryFixture(other, "bridges: [{name: away, urls: ['amqp://127.0.0.1:"
                + fixture.broker.amqpPort() + "'], user: peer, password: secret, queues: [q], forward: always}]")) {
            sender.declare("q", Map.of());
            sender.send("q", "linked");

            await().untilAsserted(() -> assertThat(steps(sender.trace("linked")))
                    .containsExactly("sent", "enqueued q", "delivered q", "removed q acknowledged"));
            assertThat(sender.trace("linked").findValuesAsString("client").getLast()).contains("away");
            assertThat(steps(fixture.trace("linked"))).containsExactly("sent", "enqueued q");
            assertThat(fixture.trace("linked").findValue("client").asString()).contains("user peer");

            sender.replay("q", "{}");
            await().until(() -> fixture.channel.messageCount("q") == 2);
        }
    }

    /** Only MQTT has keys that are too long for an event. The permission matches only the stored start of this one. */
    @Test
    @ExceedsLimit("Text in an event")
    void shouldNotAuthorizeAnUnroutedMessageByItsTruncatedKey() throws Exception {
        publishOverMqtt("open/" + "x".repeat(600) + "/secret");
        publishOverMqtt("open/short");
        String all = "{^selector^:^AMQSize >= 0^}";
        fixture.http.put("/api/users/ann", json("{^password^:^secret^,^tags^:^operator^}"));
        fixture.http.put("/api/permissions/%2F/ann", json("{^configure^:^^,^write^:^^,^read^:^.*^}"));

        try (HttpTestClient ann = new HttpTestClient(fixture.broker).as("ann", "secret")) {
            assertThat(HistoryFixture.post(ann, "trace/%2F", all).toString()).contains("open.short", "open.xxx");
            fixture.http.put("/api/topic-permissions/%2F/ann",
                    json("{^exchange^:^amq.topic^,^write^:^^,^read^:^open[.][a-z…]+$^}"));
            assertThat(HistoryFixture.post(ann, "trace/%2F", all).toString()).contains("open.short")
                    .doesNotContain("open.xxx");
        }
        assertBystanderIsTraced();
    }

    private void publishOverMqtt(String topic) throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), fixture.broker.amqpPort())) {
            socket.setSoTimeout(TestDeadline.MILLIS);
            var out = new DataOutputStream(socket.getOutputStream());
            out.write(HexFormat.of().parseHex("101b00044d51545404c20000")); // CONNECT
            for (String field : List.of("c", "guest", "guest")) {
                out.writeUTF(field);
            }
            assertThat(socket.getInputStream().readNBytes(4)).asHexString().isEqualTo("20020000");
            int length = topic.length() + 4 + 128; // with this body, the length always takes two bytes
            out.write(new byte[] {0x32, (byte) (length | 0x80), (byte) (length >> 7)}); // PUBLISH with QoS 1
            out.writeUTF(topic);
            out.writeShort(1);
            out.write(new byte[128]);
            assertThat(socket.getInputStream().readNBytes(4)).asHexString().isEqualTo("40020001");
        }
    }

    private void assertBystanderIsTraced() throws Exception {
        fixture.send("q", "bystander");
        assertThat(steps(fixture.trace("bystander"))).containsExactly("sent", "enqueued q");
    }
}
