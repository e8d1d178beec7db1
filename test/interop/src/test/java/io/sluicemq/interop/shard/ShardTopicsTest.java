package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.bridge.BridgeState;
import io.sluicemq.api.bridge.BridgeStatus;
import io.sluicemq.clients.StompClient;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import jakarta.jms.JMSProducer;
import jakarta.jms.TextMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Subscribers and exclusive queues that exist on one shard receive what is published on the others. */
@Tag("full")
class ShardTopicsTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static ShardedBrokers shards;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        shards = ShardedBrokers.start(directory, """
                address-settings:
                  - {match: "blocking.#", max-size-messages: 20, address-full-policy: block}
                  - {match: "failing.#", max-size-messages: 20, address-full-policy: fail}
                  - {match: "dropping.#", max-size-messages: 20, address-full-policy: drop}
                diverts:
                  - {name: copy, match: diverted.from, targets: [{name: diverted.to, type: topic}]}
                """, "a", "b", "c");
        awaitDataConnections(shards);
    }

    static void awaitDataConnections(ShardedBrokers shards) {
        eventually(() -> assertThat(shards.members).allSatisfy(name -> assertThat(shards.broker(name).links())
                .filteredOn(link -> link.state() == BridgeState.FLOWING)
                .hasSize(shards.members.size() - 1)));
    }

    @AfterAll
    static void stop() throws Exception {
        shards.close();
    }

    /** An exclusive queue and what its consumer has received. */
    private record Subscriber(Channel channel, String queue, BlockingQueue<String> bodies) {

        static Subscriber on(String shard, String exchange, String... keys) throws Exception {
            return idle(shard, exchange, keys).consume();
        }

        static Subscriber idle(String shard, String exchange, String... keys) throws Exception {
            Channel channel = shards.channel(shard);
            String queue = channel.queueDeclare().getQueue();
            for (String key : keys) {
                channel.queueBind(queue, exchange, key);
            }
            return new Subscriber(channel, queue, new LinkedBlockingQueue<>());
        }

        Subscriber consume() throws IOException {
            channel.basicConsume(queue, true, (_, each) -> bodies.add(new String(each.getBody(), UTF_8)), _ -> {});
            return this;
        }

        List<String> take(int count) throws InterruptedException {
            List<String> taken = new ArrayList<>();
            while (taken.size() < count) {
                taken.add(bodies.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
                assertThat(taken.getLast()).as("message %d", taken.size()).isNotNull();
            }
            return taken;
        }
    }

    private static void publish(Channel channel, String exchange, String key, String body) throws IOException {
        channel.basicPublish(exchange, key, null, body.getBytes(UTF_8));
    }

    private static List<String> numbers(int count) {
        return IntStream.range(0, count).mapToObj(Integer::toString).toList();
    }

    private static long sent(String from, String to) {
        return shards.broker(from).links().stream()
                .filter(link -> link.name().equals(to))
                .mapToLong(BridgeStatus::sent)
                .sum();
    }

    @Test
    void shouldCrossOnceAndKeepTheOrderOverSeveralTopics() throws Exception {
        Subscriber wildcard = Subscriber.on("b", "amq.topic", "order.#", "order.*");
        Subscriber both = Subscriber.on("b", "amq.topic", "order.0", "order.1");
        Subscriber local = Subscriber.on("a", "amq.topic", "order.#");
        Channel producer = shards.channel("a");

        for (String body : numbers(500)) {
            publish(producer, "amq.topic", "order." + Integer.parseInt(body) % 2, body);
        }

        for (Subscriber each : List.of(wildcard, both, local)) {
            assertThat(each.take(500)).isEqualTo(numbers(500));
        }
    }

    @Test
    void shouldSendOnlyWhatHasASubscriberThere() throws Exception {
        Subscriber first = Subscriber.on("b", "amq.topic", "counted");
        Subscriber second = Subscriber.on("b", "amq.topic", "counted");
        Subscriber gone = Subscriber.idle("b", "amq.topic", "uncounted");
        gone.channel.queueDelete(gone.queue);
        Subscriber.idle("b", "amq.topic", "answered after the unbinding");
        Channel producer = shards.channel("c");
        long before = sent("c", "b");

        publish(producer, "amq.topic", "uncounted", "nobody");
        publish(producer, "amq.topic", "counted", "two subscribers");

        assertThat(first.take(1)).isEqualTo(second.take(1)).containsExactly("two subscribers");
        eventually(() -> assertThat(sent("c", "b")).isEqualTo(before + 1));
        assertThat(sent("c", "a")).isZero();
    }

    @Test
    void shouldGiveANewConnectionThousandsOfBindings() throws Exception {
        int count = Integer.getInteger("shard.subscribers", 1000);
        Channel channel = shards.channel("b");
        BlockingQueue<String> bodies = new LinkedBlockingQueue<>();
        Subscriber last = null;
        for (String number : numbers(count)) {
            last = new Subscriber(channel, channel.queueDeclare().getQueue(), bodies).consume();
            channel.queueBind(last.queue, "amq.topic", "many." + number);
        }
        shards.restart("c");
        awaitDataConnections(shards);
        Channel producer = shards.channel("c");
        eventually(() -> assertThat(shards.broker("c").counters().get(Counter.BINDINGS)).isGreaterThanOrEqualTo(count));
        channel.queueBind(last.queue, "amq.topic", "answered after the others");

        for (String number : numbers(count)) {
            publish(producer, "amq.topic", "many." + number, number);
        }

        assertThat(last.take(count)).hasSize(count).doesNotHaveDuplicates();
        eventually(() -> assertThat(sent("c", "b")).isEqualTo(count));
        channel.getConnection().close();
        eventually(() -> assertThat(shards.broker("c").counters().get(Counter.BINDINGS)).isLessThan(count));
    }

    @Test
    void shouldRouteAsOneBrokerDoes() throws Exception {
        Channel channel = shards.channel("a");
        channel.exchangeDeclare("unmatched", "fanout");
        channel.exchangeDeclare("behind", "fanout");
        channel.exchangeDeclare("front", "direct", false, false, Map.of("alternate-exchange", "unmatched"));
        channel.exchangeBind("behind", "front", "through");
        channel.queueDeclare("shared", false, false, false, null);
        channel.queueBind("shared", "behind", "");
        Subscriber all = Subscriber.on("b", "front", "direct", "hidden");
        all.channel.queueBind(all.queue, "behind", "");
        all.channel.queueBind(all.queue, "amq.headers", "", Map.of("x-match", "all", "n", 1));
        all.channel.queueBind(all.queue, "amq.topic", "diverted.to");
        Subscriber alternate = Subscriber.on("b", "unmatched", "");
        Subscriber shared = new Subscriber(shards.channel("b"), "shared", new LinkedBlockingQueue<>()).consume();
        Subscriber.idle("a", "front", "only on a");
        Channel producer = shards.channel("a");

        for (String key : List.of("direct", "through", "only on a", "other")) {
            publish(producer, "front", key, key);
        }
        producer.basicPublish("amq.headers", "", headers(Map.of("n", 2)), "two".getBytes(UTF_8));
        producer.basicPublish("amq.headers", "", headers(Map.of("n", 1L)), "one".getBytes(UTF_8));
        producer.basicPublish("front", "none", headers(Map.of("BCC", List.of("hidden"))), "bcc".getBytes(UTF_8));
        publish(producer, "amq.topic", "diverted.from", "copy");
        publish(producer, "front", "direct", "last");

        assertThat(all.take(6)).containsExactly("direct", "through", "one", "bcc", "copy", "last");
        assertThat(alternate.take(1)).containsExactly("other");
        assertThat(shared.take(1)).containsExactly("through");
        publish(producer, "front", "through", "no second copy");
        assertThat(shared.take(1)).containsExactly("no second copy");
    }

    private static BasicProperties headers(Map<String, Object> headers) {
        return new BasicProperties.Builder().headers(headers).build();
    }

    @Test
    void shouldGiveEachKeyOfAConsistentHashToOneQueue() throws Exception {
        BlockingQueue<String> bodies = new LinkedBlockingQueue<>();
        List<Subscriber> subscribers = new ArrayList<>();
        shards.channel("a").exchangeDeclare("hash", "x-consistent-hash");
        for (String shard : List.of("a", "b", "b", "c")) {
            Subscriber idle = Subscriber.idle(shard, "hash", "1");
            subscribers.add(new Subscriber(idle.channel, idle.queue, bodies).consume());
        }
        Channel producer = shards.channel("a");

        for (String key : numbers(100)) {
            publish(producer, "hash", key, key);
        }

        assertThat(subscribers.getFirst().take(100)).containsExactlyInAnyOrderElementsOf(numbers(100));
    }

    @Test
    void shouldReachAnExclusiveQueueByTheNameThatItsClientChose() throws Exception {
        Channel channel = shards.channel("b");
        channel.queueDeclare("my-replies", false, true, true, null);
        Subscriber replies = new Subscriber(channel, "my-replies", new LinkedBlockingQueue<>()).consume();

        publish(shards.channel("a"), "", "my-replies", "0-9-1");
        assertThat(replies.take(1)).containsExactly("0-9-1");
        stomp("a").send("/queue/my-replies", "STOMP");
        assertThat(replies.take(1)).containsExactly("STOMP");
    }

    private static StompClient stomp(String shard) throws IOException {
        return shards.closing(new StompClient(shards.port(shard), TIMEOUT, "login", "guest", "passcode", "guest"));
    }

    @Test
    void shouldServeTheSubscribersOfEveryProtocol() throws Exception {
        List<JMSConsumer> consumers = new ArrayList<>();
        for (ConnectionFactory factory : List.of(
                new JmsConnectionFactory(shards.url("b")),
                shards.closing(new ActiveMQConnectionFactory("tcp://127.0.0.1:" + shards.port("c")
                        + "?useTopologyForLoadBalancing=false")),
                new org.apache.activemq.ActiveMQConnectionFactory("tcp://127.0.0.1:" + shards.port("b")))) {
            JMSContext context = shards.closing(factory.createContext("guest", "guest"));
            consumers.add(context.createConsumer(context.createTopic("news"), "wanted", true));
        }
        StompClient stomp = stomp("b");
        stomp.subscribe("1", "/topic/news");
        JMSContext sender = shards.closing(new JmsConnectionFactory(shards.url("a")).createContext("guest", "guest"));

        sender.createProducer().setProperty("wanted", false).send(sender.createTopic("news"), "first");
        sender.createProducer().setProperty("wanted", true).send(sender.createTopic("news"), "second");

        for (JMSConsumer each : consumers) {
            assertThat(((TextMessage) each.receive(TIMEOUT.toMillis())).getText()).isEqualTo("second");
        }
        assertThat(List.of(stomp.receive("1").text(), stomp.receive("1").text())).containsExactly("first", "second");
    }

    @Test
    void shouldBlockOnlyTheProducersOfAFullSubscription() throws Exception {
        Subscriber full = Subscriber.idle("b", "amq.topic", "blocking.t");
        Subscriber other = Subscriber.on("b", "amq.topic", "unaffected");
        Channel producer = shards.channel("a");

        int published = 0;
        while (!isBlocked(producer, "amq.topic", "blocking.t", Integer.toString(published++),
                "max-size-messages 20 of topic 'blocking.t'")) {
            assertThat(published).isLessThan(10_000);
        }
        publish(shards.channel("a"), "amq.topic", "unaffected", "passes");

        assertThat(other.take(1)).containsExactly("passes");
        assertThat(full.consume().take(published)).isEqualTo(numbers(published));
        assertThat(producer.waitForConfirms(TIMEOUT.toMillis())).isTrue();
    }

    /** Large bodies make the blocked publishes move to the journal. */
    @ParameterizedTest
    @ValueSource(ints = {0, 100_000})
    void shouldDelayOnlyThePublishesThatShareASubscriberWithABlockedOne(int padding) throws Exception {
        String topic = "blocking.shared" + padding;
        Subscriber full = Subscriber.idle("b", "amq.topic", topic);
        Subscriber both = Subscriber.idle("b", "amq.topic", topic, "related.*");
        Subscriber other = Subscriber.on("b", "amq.topic", "unrelated" + padding);
        var factory = new com.rabbitmq.client.ConnectionFactory();
        factory.setUri(shards.broker("a").amqpUri("guest", "guest", "/"));
        factory.setClientProperties(Map.of()); // channel.flow would stop a known client before the last publish
        Channel producer = factory.newConnection().createChannel();
        shards.closing(() -> producer.getConnection().abort());
        producer.confirmSelect();
        int published = 0;
        while (!isBlocked(producer, "amq.topic", topic, Integer.toString(published++),
                "max-size-messages 20 of topic '" + topic + "'")) {
            assertThat(published).isLessThan(10_000);
        }

        for (int i = 0; i < 20; i++) {
            String key = i % 2 == 0 ? topic : "related." + i;
            publish(producer, "amq.topic", key, published++ + " ".repeat(padding));
        }
        publish(producer, "amq.topic", "unrelated" + padding, "passes");

        assertThat(other.take(1)).containsExactly("passes");
        full.consume();
        assertThat(both.consume().take(published)).map(String::strip).isEqualTo(numbers(published));
    }

    /** Publishes a message, and returns false once it is confirmed or true once it is blocked by shard b. */
    private static boolean isBlocked(Channel producer, String exchange, String key, String body, String cause)
            throws Exception {
        return isBlocked(shards, producer, exchange, key, body, cause);
    }

    private static boolean isBlocked(
            ShardedBrokers shards, Channel producer, String exchange, String key, String body, String cause)
            throws Exception {
        List<Boolean> blocked = Collections.synchronizedList(new ArrayList<>());
        producer.clearConfirmListeners();
        producer.addConfirmListener((_, _) -> blocked.add(false), (_, _) -> {});
        publish(producer, exchange, key, body);
        eventually(() -> {
            if (shards.broker("a").addressStates().toString().contains(cause + " on shard 'b'")) {
                blocked.add(true);
            }
            assertThat(blocked).isNotEmpty();
        });
        return blocked.contains(true);
    }

    @Test
    void shouldRefuseForAFullSubscriptionAndLoseNothingConfirmed() throws Exception {
        Subscriber full = Subscriber.idle("b", "amq.topic", "failing.t");
        Channel producer = shards.channel("a");

        int confirmed = -1;
        do {
            publish(producer, "amq.topic", "failing.t", Integer.toString(++confirmed));
            assertThat(confirmed).isLessThan(10_000);
        } while (producer.waitForConfirms(TIMEOUT.toMillis()));

        assertThat(full.consume().take(confirmed)).isEqualTo(numbers(confirmed));
        eventually(() -> {
            publish(producer, "amq.topic", "failing.t", "again");
            assertThat(producer.waitForConfirms(TIMEOUT.toMillis())).isTrue();
        });
    }

    @Test
    void shouldBlockForTheOwnLimitOfAnExclusiveQueueUntilItIsDeleted() throws Exception {
        Channel channel = shards.channel("b");
        channel.queueDeclare("small", false, true, false, Map.of("x-qpid-capacity", 2000));
        channel.queueBind("small", "amq.direct", "small");
        Channel producer = shards.channel("a");

        for (int i = 0; !isBlocked(producer, "amq.direct", "small", "m", "max-size-bytes 2000 of queue 'small'"); i++) {
            assertThat(i).isLessThan(10_000);
        }
        channel.queueDelete("small");

        assertThat(producer.waitForConfirms(TIMEOUT.toMillis())).isTrue();
    }

    /** These producers reserve capacity as credit, also in the link queue once that has its limit. */
    @ParameterizedTest
    @ValueSource(strings = {"amqp", "core"})
    void shouldBoundTheExcessOfAFullQueueForAProducerWithCredit(String protocol) throws Exception {
        String name = "bounded-" + protocol;
        Channel channel = shards.channel("b");
        channel.queueDeclare(name, false, true, false, Map.of("x-qpid-capacity", 200_000));
        channel.queueBind(name, "amq.topic", name);
        ConnectionFactory factory = protocol.equals("amqp")
                ? new JmsConnectionFactory(shards.url("a"))
                : shards.closing(new ActiveMQConnectionFactory(
                        "tcp://127.0.0.1:" + shards.port("a") + "?useTopologyForLoadBalancing=false"));
        JMSContext context = shards.closing(factory.createContext("guest", "guest"));
        JMSProducer producer = context.createProducer().setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        FutureTask<Void> sending = new FutureTask<>(() -> numbers(1000).forEach(
                number -> producer.send(context.createTopic(name), (number + " ".repeat(32_000)).getBytes(UTF_8))),
                null);
        Thread.ofVirtual().start(sending);

        eventually(() -> assertThat(shards.broker("a").addressStates().toString())
                .contains("of queue '" + name + "' on shard 'b'"));
        assertThat(channel.messageCount(name)).isLessThanOrEqualTo((200_000 + (8 << 20)) / 32_000 + 1);

        Subscriber full = new Subscriber(channel, name, new LinkedBlockingQueue<>()).consume();
        assertThat(full.take(1000)).map(String::strip).isEqualTo(numbers(1000));
        sending.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    @Test
    void shouldBlockForAFullQueueWhileTopologyMemoryIsExhausted(@TempDir Path directory) throws Exception {
        ShardedBrokers small = ShardedBrokers.start(directory, "limits: {topology-memory: 1MiB}\n", "a", "b");
        try {
            awaitDataConnections(small);
            Channel channel = small.channel("b");
            channel.queueDeclare("small", false, true, false, Map.of("x-qpid-capacity", 2000));
            channel.queueBind("small", "amq.direct", "small");
            AtomicInteger queues = new AtomicInteger();
            for (int before = -1; before < queues.get();) { // each connection has a share of the reserve
                before = queues.get();
                Channel leaking = small.channel("a");
                assertThatThrownBy(() -> {
                    for (; queues.get() < 1000; queues.incrementAndGet()) {
                        leaking.queueDeclare("leak" + queues, false, false, false, null);
                    }
                }).hasStackTraceContaining("topology memory");
            }
            Channel producer = small.channel("a");

            for (int i = 0; !isBlocked(small, producer, "amq.direct", "small", "m", "queue 'small'"); i++) {
                assertThat(i).isLessThan(1000);
            }
            channel.queueDelete("small"); // a connection's close waits for its blocked publishes
            assertThat(producer.waitForConfirms(TIMEOUT.toMillis())).isTrue();
        } finally {
            small.close();
        }
    }

    @Test
    void shouldCountTheMessagesThatALengthLimitRejectsAfterTheyHaveCrossed() throws Exception {
        Channel channel = shards.channel("b");
        channel.queueDeclare("short", false, true, false, Map.of("x-max-length", 2, "x-overflow", "reject-publish"));
        Channel producer = shards.channel("a");

        for (String body : numbers(5)) {
            publish(producer, "", "short", body);
        }

        eventually(() -> assertThat(shards.broker("b").counters().get(Counter.DROPPED_BY_LIMIT)).isEqualTo(3));
    }

    @Test
    void shouldDropAtTheLimitOfTheSubscribersShard() throws Exception {
        Subscriber full = Subscriber.idle("b", "amq.topic", "dropping.t");
        Subscriber marker = Subscriber.on("b", "amq.topic", "marker");
        Channel producer = shards.channel("a");

        for (String body : numbers(50)) {
            publish(producer, "amq.topic", "dropping.t", body);
        }
        publish(producer, "amq.topic", "marker", "last");

        marker.take(1);
        eventually(() -> assertThat(full.channel.messageCount(full.queue)).isEqualTo(20));
    }
}
