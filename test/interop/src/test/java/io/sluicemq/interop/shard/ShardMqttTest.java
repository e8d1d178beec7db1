package io.sluicemq.interop.shard;

import static io.sluicemq.clients.RawMqttClient.DISCONNECT;
import static io.sluicemq.clients.RawMqttClient.KEEP_SESSION;
import static io.sluicemq.clients.RawMqttClient.PUBACK;
import static io.sluicemq.clients.RawMqttClient.PUBLISH;
import static io.sluicemq.clients.RawMqttClient.PUBREC;
import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.clients.RawMqttClient;
import io.sluicemq.clients.RawMqttClient.Packet;
import io.sluicemq.clients.RawMqttClient.Will;
import io.sluicemq.clients.StompClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** MQTT sessions, groups, wills and retained messages, and STOMP's durable subscriptions, across shards. */
@Tag("full")
class ShardMqttTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int QOS1 = 2;
    private static final int QOS2 = 4;
    private static final int RETAIN = 1;
    private static final int DUP = 8;

    private static ShardedBrokers shards;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        shards = ShardedBrokers.start(directory, "", "a", "b", "c");
        ShardTopicsTest.awaitDataConnections(shards);
    }

    @AfterAll
    static void stop() throws Exception {
        shards.close();
    }

    private static RawMqttClient connect(String shard) throws IOException {
        return connect(shard, "", true, "", null, false);
    }

    private static RawMqttClient resume(String shard, String id, boolean present) throws IOException {
        return connect(shard, id, false, KEEP_SESSION, null, present);
    }

    private static RawMqttClient connect(
            String shard, String id, boolean clean, String properties, Will will, boolean present) throws IOException {
        RawMqttClient client = shards.closing(new RawMqttClient(shards.port(shard), 5, TIMEOUT));
        assertThat(client.connect(id, clean, properties, will, "guest", "guest")).as("present").isEqualTo(present);
        return client;
    }

    private static Packet expect(RawMqttClient client, String text, int flags) throws IOException {
        Packet packet = client.expect(PUBLISH);
        assertThat(packet.text() + " " + packet.flags()).isEqualTo(text + " " + flags);
        return packet;
    }

    private static List<String> acknowledge(RawMqttClient client, int count) throws IOException {
        List<String> texts = new ArrayList<>();
        while (texts.size() < count) {
            Packet packet = client.expect(PUBLISH);
            client.ack(PUBACK, packet.id());
            texts.add(packet.text());
        }
        return texts;
    }

    private static boolean hasQueue(String shard, String queue) throws Exception {
        try {
            shards.channel(shard).queueDeclarePassive(queue);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    void shouldResumeOnAnotherShardWithSubscriptionsAndBacklog() throws Exception {
        RawMqttClient first = resume("b", "mover", false);
        first.subscribe("move/#", 1, "");
        first.disconnect();
        for (String shard : List.of("a", "b", "c")) {
            connect(shard).send("move/" + shard, QOS1, "from " + shard);
        }

        RawMqttClient second = resume("c", "mover", true);

        assertThat(acknowledge(second, 3)).containsExactlyInAnyOrder("from a", "from b", "from c");
        second.ping();
        second.disconnect();
        RawMqttClient third = resume("a", "mover", true);
        connect("b").publish("move/b", 0, 0, "", "QoS 0".getBytes(UTF_8));
        expect(third, "QoS 0", 0);
    }

    @Test
    void shouldTakeOverAndKeepTheIdentifiersInFlight() throws Exception {
        RawMqttClient old = resume("b", "taken", false);
        old.subscribe("taken", 2, "");
        connect("a").send("taken", QOS2, "in flight");
        int id = expect(old, "in flight", QOS2).id();
        old.publish("taken/in", QOS2, 7, "", "once".getBytes(UTF_8));
        old.expect(PUBREC);
        RawMqttClient watcher = connect("c");
        watcher.subscribe("taken/in", 0, "");

        RawMqttClient next = resume("c", "taken", true);

        assertThat(old.expect(DISCONNECT).reason()).isEqualTo(0x8E);
        assertThat(expect(next, "in flight", QOS2 | DUP).id()).isEqualTo(id);
        next.publish("taken/in", QOS2 | DUP, 7, "", "repeated".getBytes(UTF_8));
        next.expect(PUBREC);
        next.send("taken/in", QOS1, "next");
        Packet seen = watcher.expect(PUBLISH);
        assertThat(seen.text().equals("once") ? watcher.expect(PUBLISH).text() : seen.text()).isEqualTo("next");
    }

    @Test
    void shouldDiscardASessionOnAllShardsForACleanStart() throws Exception {
        RawMqttClient old = resume("b", "cleaned", false);
        old.subscribe("cleaned", 1, "");
        old.disconnect();
        connect("a").send("cleaned", QOS1, "discarded");

        RawMqttClient clean = connect("c", "cleaned", true, "", null, false);
        clean.subscribe("cleaned", 1, "");
        connect("a").send("cleaned", QOS1, "new");

        expect(clean, "new", QOS1);
        resume("b", "cleaned", false);
        assertThat(clean.expect(DISCONNECT).reason()).isEqualTo(0x8E);
    }

    @Test
    void shouldDeleteTheQueueOfAnExpiredSessionOnAllShards() throws Exception {
        RawMqttClient client = connect("b", "expiring", true, "1100000001", null, false);
        client.subscribe("expiring", 1, "");
        assertThat(hasQueue("c", "amq.mqtt.session.expiring")).isTrue();

        client.disconnect();

        eventually(() -> assertThat(hasQueue("c", "amq.mqtt.session.expiring")).isFalse());
        resume("c", "expiring", false);
    }

    @Test
    void shouldResumeWhileTheSessionsShardIsDown() throws Exception {
        RawMqttClient first = resume("b", "survivor", false);
        first.subscribe("survivor", 1, "");
        first.subscribe("survivor/last", 0, "");
        connect("b"); // its claim follows the subscriptions on the same connections
        connect("a").send("kept", QOS1 | RETAIN, "old");
        shards.stop("b");
        try {
            connect("a").send("survivor", QOS1, "meanwhile");
            connect("a").send("kept", QOS1 | RETAIN, "new");
            RawMqttClient second = resume("c", "survivor", true);
            assertThat(acknowledge(second, 1)).containsExactly("meanwhile");
            connect("a").send("survivor/last", QOS1, "with its options");
            expect(second, "with its options", 0);
        } finally {
            shards.start("b");
            ShardTopicsTest.awaitDataConnections(shards);
        }

        RawMqttClient third = resume("b", "survivor", true);
        connect("c").send("survivor", QOS1, "back");
        expect(third, "back", QOS1);
        eventually(() -> assertThat(retained("b", "kept")).isEqualTo("new"));
    }

    /** Returns the topic's retained message, or else a marker that follows it. */
    private static String retained(String shard, String topic) throws IOException {
        try (RawMqttClient client = connect(shard)) {
            client.subscribe(topic, 0, "");
            client.publish(topic, 0, 0, "", "none".getBytes(UTF_8));
            return client.expect(PUBLISH).text();
        }
    }

    @Test
    void shouldRetainOnEveryShard() throws Exception {
        String large = "x".repeat(300_000);

        connect("b").send("state", QOS1 | RETAIN, "first");
        eventually(() -> assertThat(retained("c", "state")).isEqualTo("first"));
        connect("c").send("state", QOS1 | RETAIN, large);
        eventually(() -> assertThat(List.of(retained("a", "state"), retained("b", "state"))).allMatch(large::equals));
        connect("a").send("state", QOS1 | RETAIN, "");

        eventually(() -> assertThat(List.of(retained("b", "state"), retained("c", "state"))).containsOnly("none"));
    }

    @Test
    void shouldGiveANewShardTheRetainedMessagesAndSessions(@TempDir Path directory) throws Exception {
        ShardedBrokers three = shards;
        shards = ShardedBrokers.start(directory, "", "a", "b");
        try {
            RawMqttClient early = resume("b", "early", false);
            early.subscribe("early", 1, "");
            early.disconnect();
            connect("a").send("early", QOS1 | RETAIN, "before");

            shards.add("new");

            eventually(() -> assertThat(retained("new", "early")).isEqualTo("before"));
            RawMqttClient resumed = resume("new", "early", true);
            Packet packet;
            do {
                packet = resumed.expect(PUBLISH);
            } while (packet.text().equals("none"));
            assertThat(packet.text()).isEqualTo("before");
        } finally {
            ShardedBrokers own = shards;
            shards = three;
            own.close();
        }
    }

    @Test
    void shouldGoOnRetainingAfterAShardHasRefusedTopics(@TempDir Path directory) throws Exception {
        ShardedBrokers three = shards;
        shards = new ShardedBrokers(directory, "a", "b");
        try {
            shards.launch("b", shards.config("b") + "limits: {topology-memory: 1MiB}\n");
            shards.start("a");
            RawMqttClient publisher = connect("a");
            publisher.send("state", QOS1 | RETAIN, "first");
            eventually(() -> assertThat(retained("b", "state")).isEqualTo("first"));

            for (int i = 0; i < 2000; i++) {
                publisher.publish("x".repeat(240) + i, RETAIN, 0, "", new byte[1]);
            }
            publisher.send("state", QOS1 | RETAIN, "second");

            eventually(() -> assertThat(retained("b", "state")).isEqualTo("second"));
            assertThat(retained("b", "x".repeat(240) + 1999)).isEqualTo("none");
        } finally {
            ShardedBrokers own = shards;
            shards = three;
            own.close();
        }
    }

    @Test
    void shouldPublishAWillToSubscribersOnOtherShards() throws Exception {
        RawMqttClient watcher = connect("c");
        watcher.subscribe("will", 0, "");

        connect("b", "mortal", true, "", new Will(0, "", "will", "lost"), false).close();
        expect(watcher, "lost", 0);
        connect("b", "mortal", true, KEEP_SESSION, new Will(0, "1800000e10", "will", "returned"), false).close();
        connect("a", "mortal", false, KEEP_SESSION, new Will(0, "", "will", "taken over"), true);
        resume("b", "mortal", true);

        expect(watcher, "taken over", 0);
    }

    @Test
    void shouldGiveAGroupEachMessageOnce() throws Exception {
        List<RawMqttClient> members = List.of(connect("b"), connect("c"));
        for (RawMqttClient member : members) {
            member.subscribe("$share/g/work", 1, "");
        }
        List<String> sent = IntStream.range(0, 20).mapToObj(Integer::toString).toList();
        List<RawMqttClient> publishers = List.of(connect("a"), connect("b"));
        for (String text : sent) {
            publishers.get(Integer.parseInt(text) % 2).send("work", QOS1, text);
        }

        List<String> received = new ArrayList<>();
        eventually(() -> {
            for (RawMqttClient member : members) {
                while (member.poll(1) instanceof Packet packet) {
                    member.ack(PUBACK, packet.id());
                    received.add(packet.text());
                }
            }
            assertThat(received).hasSizeGreaterThanOrEqualTo(sent.size());
        });

        assertThat(received).containsExactlyInAnyOrderElementsOf(sent);
        members.getFirst().unsubscribe("$share/g/work");
        publishers.getLast().send("work", QOS1, "for the last member");
        assertThat(acknowledge(members.getLast(), 1)).containsExactly("for the last member");
        members.getLast().disconnect();
        eventually(() -> assertThat(hasQueue("a", "amq.mqtt.shared.g.work")).isFalse());
    }

    @Test
    void shouldResumeADurableStompSubscriptionOnAnotherShard() throws Exception {
        StompClient first = stomp("b");
        first.subscribe("s", "/topic/stomp", "durable-subscription-name", "s");
        first.disconnect();
        stomp("a", "sender").send("/topic/stomp", "backlog", "persistent", "true");

        StompClient second = stomp("c");
        second.subscribe("s", "/topic/stomp", "durable-subscription-name", "s");

        assertThat(second.receive("s").text()).isEqualTo("backlog");
    }

    private static StompClient stomp(String shard) throws IOException {
        return stomp(shard, "stomper");
    }

    private static StompClient stomp(String shard, String id) throws IOException {
        return shards.closing(
                new StompClient(shards.port(shard), TIMEOUT, "login", "guest", "passcode", "guest", "client-id", id));
    }

    @Test
    void shouldSendTheBodyOnceForManySubscriptions() throws Exception {
        List<RawMqttClient> subscribers = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            subscribers.add(resume("b", "many" + i, false));
            subscribers.getLast().subscribe("many", 1, "");
        }
        RawMqttClient publisher = connect("a");
        long before = shards.broker("a").counters().get(Counter.CONTENT_REFERENCES);

        for (int i = 0; i < 5; i++) {
            String body = Integer.toString(i).repeat(1000);
            publisher.send("many", QOS1, body);
            for (RawMqttClient each : subscribers) {
                assertThat(acknowledge(each, 1)).containsExactly(body);
            }
        }

        assertThat(shards.broker("a").counters().get(Counter.CONTENT_REFERENCES) - before).isEqualTo(5 * 9);
    }
}
