package io.sluicemq.interop.shard;

import static io.sluicemq.harness.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.bridge.BridgeState;
import io.sluicemq.harness.ShardedBrokers;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import javax.transaction.xa.XAResource;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.ActiveMQXAConnectionFactory;
import org.apache.activemq.artemis.core.transaction.impl.XidImpl;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.awaitility.Awaitility;
import org.eclipse.paho.client.mqttv3.MqttClient;
import org.eclipse.paho.client.mqttv3.MqttConnectOptions;
import org.eclipse.paho.client.mqttv3.MqttException;
import org.eclipse.paho.client.mqttv3.persist.MemoryPersistence;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The contract of a partitioned virtual host, with producers and consumers on different shards. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PartitionedQueueTest {

    private static final int TIMEOUT_MILLIS = 60_000;

    private static final String SETTINGS = """
            limits: {max-message-size: 3MiB}
            address-settings:
              - {match: "full.block", max-size-messages: 10, address-full-policy: block}
              - {match: "full.fail", max-size-messages: 10, address-full-policy: fail}
              - {match: "amq.topic", max-size-messages: 1000}
              - {match: "amq.*", max-size-messages: 10, address-full-policy: block}
            declarations:
              - virtual-host: /
                queues: [{name: order.QPID_JMS}, {name: order.ARTEMIS}, {name: order.ACTIVEMQ}, {name: selected},
                  {name: requests.QPID_JMS}, {name: requests.ARTEMIS}, {name: requests.ACTIVEMQ}, {name: full.block},
                  {name: full.fail}, {name: poison}, {name: pinned}, {name: large}, {name: stalled}, {name: moving},
                  {name: starved}, {name: requeued}, {name: polled}, {name: idle}]
                bindings: [{source: amq.direct, queue: idle, routing-key: idle}]
                addresses:
                  - {name: shared, subscriptions: [{name: shared}]}
                  - {name: roving, subscriptions: [{name: roving}]}
            """;

    enum Client {
        QPID_JMS,
        ARTEMIS,
        ACTIVEMQ;

        ConnectionFactory factory(int port) {
            return switch (this) {
                case QPID_JMS -> new JmsConnectionFactory("amqp://127.0.0.1:" + port);
                case ARTEMIS -> new org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory(
                        "tcp://127.0.0.1:" + port + "?useTopologyForLoadBalancing=false");
                case ACTIVEMQ -> new ActiveMQConnectionFactory("tcp://127.0.0.1:" + port);
            };
        }

        /** Returns a client of another protocol. */
        Client other() {
            return values()[(ordinal() + 1) % values().length];
        }
    }

    private ShardedBrokers shards;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        shards = new ShardedBrokers(directory, "a", "b", "c");
        shards.yaml = SETTINGS;
        shards.placements = "{virtual-host: /, partitioned: true}";
        shards.startAll();
        eventually(() -> assertThat(shards.members).allSatisfy(
                shard -> assertThat(shards.broker(shard).links())
                        .filteredOn(link -> link.state() == BridgeState.FLOWING).hasSize(2)));
    }

    @AfterAll
    void stop() throws Exception {
        shards.close();
    }

    private Connection connect(Client client, String shard, String... clientId) throws JMSException {
        Connection connection = client.factory(shards.port(shard)).createConnection("guest", "guest");
        for (String id : clientId) {
            connection.setClientID(id);
        }
        connection.start();
        return connection;
    }

    private static void send(Session session, Destination destination, int from, int to) throws JMSException {
        MessageProducer producer = session.createProducer(destination);
        for (int i = from; i < to; i++) {
            Message message = session.createTextMessage(Integer.toString(i));
            message.setIntProperty("number", i);
            producer.send(message);
        }
        session.commit();
    }

    private static List<Integer> receive(MessageConsumer consumer, int count) throws JMSException {
        List<Integer> numbers = new ArrayList<>();
        while (numbers.size() < count && consumer.receive(TIMEOUT_MILLIS) instanceof Message message) {
            numbers.add(message.getIntProperty("number"));
        }
        return numbers;
    }

    private static List<Integer> range(int from, int to) {
        return IntStream.range(from, to).boxed().toList();
    }

    @ParameterizedTest
    @EnumSource
    void shouldDeliverTheMessagesOfEachShardInOrderToAConsumerOnAnother(Client client) throws Exception {
        try (Connection a = connect(client.other(), "a"); Connection b = connect(client.other(), "b");
                Connection c = connect(client, "c")) {
            Session first = a.createSession(Session.SESSION_TRANSACTED);
            Session second = b.createSession(Session.SESSION_TRANSACTED);
            Session consuming = c.createSession(Session.SESSION_TRANSACTED);
            send(first, first.createQueue("order." + client), 0, 200);
            send(second, second.createQueue("order." + client), 200, 400);

            List<Integer> received = receive(consuming.createConsumer(consuming.createQueue("order." + client)), 400);
            consuming.commit();

            assertThat(received).filteredOn(number -> number < 200).isEqualTo(range(0, 200));
            assertThat(received).filteredOn(number -> number >= 200).isEqualTo(range(200, 400));
        }
    }

    @Test
    void shouldMoveOnlyTheMessagesThatASelectorMatches() throws Exception {
        try (Connection a = connect(Client.ARTEMIS, "a"); Connection b = connect(Client.QPID_JMS, "b")) {
            Session local = a.createSession(Session.SESSION_TRANSACTED);
            Session remote = b.createSession(Session.AUTO_ACKNOWLEDGE);
            MessageConsumer low = local.createConsumer(local.createQueue("selected"), "number < 10");
            MessageConsumer high = remote.createConsumer(remote.createQueue("selected"), "number >= 90");

            send(local, local.createQueue("selected"), 0, 100);

            assertThat(receive(high, 10)).isEqualTo(range(90, 100));
            assertThat(receive(low, 10)).isEqualTo(range(0, 10));
            assertThat(receive(local.createConsumer(local.createQueue("selected")), 80)).isEqualTo(range(10, 90));
            local.commit();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"full.block", "full.fail"})
    void shouldExchangeTheMessagesOfTwoFullPartitions(String queue) throws Exception {
        try (Connection a = connect(Client.ACTIVEMQ, "a"); Connection b = connect(Client.ACTIVEMQ, "b")) {
            Session first = a.createSession(Session.SESSION_TRANSACTED);
            Session second = b.createSession(Session.SESSION_TRANSACTED);
            send(first, first.createQueue(queue), 0, 10);
            send(second, second.createQueue(queue), 10, 20);

            MessageConsumer high = a.createSession(false, Session.AUTO_ACKNOWLEDGE)
                    .createConsumer(first.createQueue(queue), "number >= 10");
            MessageConsumer low = b.createSession(false, Session.AUTO_ACKNOWLEDGE)
                    .createConsumer(second.createQueue(queue), "number < 10");

            assertThat(receive(high, 10)).isEqualTo(range(10, 20));
            assertThat(receive(low, 10)).isEqualTo(range(0, 10));
        }
    }

    @Test
    void shouldGiveADurableSubscriberItsBacklogOnceOnEachShardThatItMovesTo() throws Exception {
        Client client = Client.QPID_JMS;
        String topic = "roving";
        List<Integer> received = new ArrayList<>();
        try (Connection producer = connect(client.other(), "a")) {
            Session sending = producer.createSession(Session.SESSION_TRANSACTED);
            int sent = 0;
            for (String shard : List.of("b", "c", "a", "b")) {
                try (Connection connection = connect(client, shard)) {
                    Session session = connection.createSession(Session.SESSION_TRANSACTED);
                    MessageConsumer subscriber = session.createSharedDurableConsumer(session.createTopic(topic), topic);
                    // The last subscriber takes the rest; the others leave prefetched messages behind.
                    received.addAll(receive(subscriber, sent == 150 ? sent - received.size() : Math.min(sent, 10)));
                    session.commit();
                }
                send(sending, sending.createTopic(topic), sent, sent + 50);
                sent += 50;
            }
        }

        assertThat(received).containsExactlyInAnyOrderElementsOf(range(0, 150));
    }

    @Test
    void shouldGiveASharedSubscriptionEachMessageOnce() throws Exception {
        String name = "shared";
        List<Integer> received = new CopyOnWriteArrayList<>();
        try (Connection a = connect(Client.ACTIVEMQ, "a"); Connection b = connect(Client.QPID_JMS, "b");
                Connection c = connect(Client.ARTEMIS, "c")) {
            for (Connection connection : List.of(b, c)) {
                Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE);
                MessageConsumer consumer = session.createSharedDurableConsumer(session.createTopic(name), name);
                consumer.setMessageListener(message -> received.add(numberOf(message)));
            }

            int from = 0;
            for (Connection connection : List.of(a, b, c)) {
                Session session = connection.createSession(Session.SESSION_TRANSACTED);
                send(session, session.createTopic(name), from, from + 100);
                from += 100;
            }

            eventually(() -> assertThat(received).containsExactlyInAnyOrderElementsOf(range(0, 300)));
        }
    }

    private static int numberOf(Message message) {
        try {
            return message.getIntProperty("number");
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
    }

    @ParameterizedTest
    @EnumSource
    void shouldReplyToATemporaryQueueOnAnotherShard(Client client) throws Exception {
        try (Connection a = connect(client, "b"); Connection b = connect(client.other(), "c")) {
            Session requester = a.createSession(Session.AUTO_ACKNOWLEDGE);
            Session server = b.createSession(Session.AUTO_ACKNOWLEDGE);
            Message request = requester.createMessage();
            request.setJMSReplyTo(requester.createTemporaryQueue());
            MessageConsumer replies = requester.createConsumer(request.getJMSReplyTo());
            requester.createProducer(requester.createQueue("requests." + client)).send(request);

            MessageConsumer requests = server.createConsumer(server.createQueue("requests." + client));
            Message received = requests.receive(TIMEOUT_MILLIS);
            server.createProducer(received.getJMSReplyTo()).send(server.createTextMessage("reply"));

            assertThat(((TextMessage) replies.receive(TIMEOUT_MILLIS)).getText()).isEqualTo("reply");

            request.setJMSReplyTo(requester.createTemporaryTopic());
            MessageConsumer subscriber = requester.createConsumer(request.getJMSReplyTo());
            requester.createProducer(requester.createQueue("requests." + client)).send(request);
            server.createProducer(requests.receive(TIMEOUT_MILLIS).getJMSReplyTo()).send(server.createMessage());
            assertThat(subscriber.receive(TIMEOUT_MILLIS)).isNotNull();
        }
    }

    @Test
    void shouldContinueTheDeliveryCountOnAnotherShard() throws Exception {
        try (Connection a = connect(Client.ARTEMIS, "a"); Connection b = connect(Client.QPID_JMS, "b")) {
            Session failing = a.createSession(Session.SESSION_TRANSACTED);
            send(failing, failing.createQueue("poison"), 0, 1);
            MessageConsumer consumer = failing.createConsumer(failing.createQueue("poison"));
            assertThat(receive(consumer, 1)).containsExactly(0);
            failing.rollback();
            assertThat(receive(consumer, 1)).containsExactly(0);
            failing.close();

            Session other = b.createSession(Session.AUTO_ACKNOWLEDGE);
            Message message = other.createConsumer(other.createQueue("poison")).receive(TIMEOUT_MILLIS);

            assertThat(message.getJMSRedelivered()).isTrue();
            assertThat(message.getIntProperty("JMSXDeliveryCount")).isEqualTo(3);
        }
    }

    @Test
    void shouldPullForAConsumerWhoseLocalMessagesBelongToTheGroupOfAnotherShard() throws Exception {
        try (Connection a = connect(Client.ACTIVEMQ, "a"); Connection b = connect(Client.ACTIVEMQ, "b")) {
            Session local = a.createSession(Session.SESSION_TRANSACTED);
            Session remote = b.createSession(Session.SESSION_TRANSACTED);
            MessageProducer producer = local.createProducer(local.createQueue("pinned"));
            Message message = local.createMessage();
            message.setStringProperty("JMSXGroupID", "g");
            message.setIntProperty("number", 0);
            for (int i = 0; i < 100; i++) {
                producer.send(message);
            }
            local.commit();
            String queue = "pinned?consumer.prefetchSize=1";
            assertThat(receive(remote.createConsumer(remote.createQueue(queue), "number = 0"), 1)).containsExactly(0);

            MessageConsumer idle = local.createConsumer(local.createQueue(queue));
            send(remote, remote.createQueue("pinned"), 1, 2);

            assertThat(receive(idle, 1)).containsExactly(1);
        }
    }

    @Test
    void shouldMoveAMessageOfTheMaximumSizeAndServeAGet() throws Exception {
        Channel a = shards.channel("a");
        Channel b = shards.channel("b");
        byte[] body = new byte[3 << 20];
        new Random(1).nextBytes(body);
        b.queueDeclare("large", true, false, false, null);
        a.basicPublish("", "large", MessageProperties.PERSISTENT_BASIC, body);
        a.waitForConfirmsOrDie(TIMEOUT_MILLIS);

        eventually(() -> assertThat(b.basicGet("large", true)).isNotNull()
                .satisfies(response -> assertThat(Arrays.equals(response.getBody(), body)).isTrue()));
    }

    @Test
    void shouldServeOtherQueuesWhileARemoteConsumerIsStalled() throws Exception {
        Channel a = shards.channel("a");
        Channel b = shards.channel("b");
        a.queueDeclare("stalled", true, false, false, null);
        a.queueDeclare("moving", true, false, false, null);
        CompletableFuture<byte[]> held = new CompletableFuture<>();
        CompletableFuture<byte[]> other = new CompletableFuture<>();
        b.basicQos(1);
        b.basicConsume("stalled", false, (_, delivery) -> held.complete(delivery.getBody()), _ -> {});
        b.basicConsume("moving", true, (_, delivery) -> other.complete(delivery.getBody()), _ -> {});
        AMQP.BasicProperties persistent = MessageProperties.PERSISTENT_BASIC;
        for (int i = 0; i < 500; i++) {
            a.basicPublish("", "stalled", persistent, new byte[1024]);
        }
        assertThat(held).succeedsWithin(Duration.ofMillis(TIMEOUT_MILLIS));

        a.basicPublish("", "moving", persistent, new byte[] {7});

        assertThat(other.get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)).containsExactly(7);
        assertThat(shards.broker("b").links().stream().flatMap(status -> status.links().stream()))
                .filteredOn(link -> link.queue().equals("stalled"))
                .allMatch(link -> link.messages() < 20);
    }

    private static void publish(Channel channel, String queue, byte[] body, int count) throws Exception {
        for (int i = 0; i < count; i++) {
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_BASIC, body);
        }
        channel.waitForConfirmsOrDie(TIMEOUT_MILLIS);
    }

    @Test
    void shouldDeliverAnOldMessageToAWorkerThatAlwaysHasNewerOnes() throws Exception {
        Channel c = shards.channel("c");
        publish(shards.channel("a"), "starved", new byte[1], 1);
        publish(c, "starved", new byte[0], 500);
        BlockingQueue<com.rabbitmq.client.Delivery> deliveries = new LinkedBlockingQueue<>();
        c.basicQos(1);
        c.basicConsume("starved", false, (_, delivery) -> deliveries.add(delivery), _ -> {});

        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
        for (var next = deliveries.take(); next.getBody().length == 0; next = deliveries.take()) {
            assertThat(deadline - System.nanoTime()).isPositive();
            publish(c, "starved", new byte[0], 1);
            c.basicAck(next.getEnvelope().getDeliveryTag(), false);
        }
    }

    @Test
    void shouldMoveMessagesAgainThatWaitBehindAConsumerWithoutCredit() throws Exception {
        Channel stalled = shards.channel("b");
        Channel leaving = shards.channel("b");
        AtomicInteger deliveries = new AtomicInteger();
        publish(shards.channel("a"), "requeued", new byte[1], 10);
        stalled.basicQos(1);
        stalled.basicConsume("requeued", false, (_, _) -> deliveries.incrementAndGet(), _ -> {});
        eventually(() -> assertThat(deliveries).hasValue(1));
        leaving.basicConsume("requeued", false, (_, _) -> deliveries.incrementAndGet(), _ -> {});
        eventually(() -> assertThat(deliveries).hasValue(10));
        leaving.close();

        shards.channel("c").basicConsume("requeued", true, (_, _) -> deliveries.incrementAndGet(), _ -> {});

        eventually(() -> assertThat(deliveries).hasValue(19));
    }

    @Test
    void shouldLetAPollWaitForTheMessageThatItHasRequested() throws Exception {
        Channel b = shards.channel("b");
        publish(shards.channel("a"), "polled", new byte[1], 21);
        eventually(() -> assertThat(b.basicGet("polled", true)).isNotNull());

        pollTen(() -> b.basicGet("polled", true));
        try (Connection connection = new JmsConnectionFactory(shards.url("b") + "?jms.prefetchPolicy.all=0")
                .createConnection("guest", "guest")) {
            connection.start();
            Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE);
            MessageConsumer consumer = session.createConsumer(session.createQueue("polled"));
            pollTen(consumer::receiveNoWait);
            assertThat(consumer.receiveNoWait()).isNull();
        }
        assertThat(b.basicGet("polled", true)).isNull();
    }

    /** On a slow machine a poll may end empty, but only after the whole wait. */
    private static void pollTen(Callable<?> poll) {
        AtomicInteger received = new AtomicInteger();
        Awaitility.await().pollInSameThread().pollInterval(Duration.ofMillis(1)).atMost(Duration.ofSeconds(60))
                .until(() -> {
                    long start = System.nanoTime();
                    if (poll.call() != null) {
                        return received.incrementAndGet() == 10;
                    }
                    assertThat(Duration.ofNanos(System.nanoTime() - start))
                            .isGreaterThanOrEqualTo(Duration.ofMillis(500));
                    return false;
                });
    }

    @Test
    void shouldDropNoReplyToAQueueAtItsLimit() throws Exception {
        Channel a = shards.channel("a");
        String replies = a.queueDeclare().getQueue();
        String other = a.queueDeclare().getQueue();
        Channel b = shards.channel("b");
        publish(b, replies, new byte[100_000], 50);
        publish(b, other, new byte[1], 1);
        eventually(() -> assertThat(a.messageCount(other)).as("behind the replies to the full queue").isOne());
        publish(b, replies, new byte[100_000], 150);
        eventually(() -> assertThat(a.messageCount(replies)).isGreaterThanOrEqualTo(10));

        AtomicInteger received = new AtomicInteger();
        a.basicConsume(replies, true, (_, _) -> received.incrementAndGet(), _ -> {});

        eventually(() -> assertThat(received).hasValue(200));
        assertThat(shards.broker("a").addressStates()).filteredOn(each -> each.address().equals(replies))
                .singleElement().satisfies(queue -> assertThat(queue.peakBytes())
                        .as("the limit, and 8 MiB in transit").isBetween(1_000_000L, 1_200_000L + (8 << 20)));
    }

    private static void assertRefused(String feature, ThrowingCallable operation) {
        assertThatThrownBy(operation).hasStackTraceContaining("a partitioned vhost does not support " + feature);
    }

    @Test
    void shouldRefuseTheChangesOfAClient() throws Exception {
        assertRefused("new declarations", () -> shards.channel("a").queueDeclare("new", true, false, false, null));
        assertRefused("new declarations", () -> shards.channel("b").queueDeclare("", false, false, true, null));
        assertRefused("new declarations", () -> shards.channel("c").exchangeDeclare("new", "fanout", true));
        assertRefused("named exclusive", () -> shards.channel("a").queueDeclare("mine", false, true, false, null));
        assertRefused("new bindings", () -> shards.channel("b").queueBind("idle", "amq.fanout", ""));
        Channel subscriber = shards.channel("c");
        assertRefused("new bindings",
                () -> subscriber.queueBind(subscriber.queueDeclare().getQueue(), "amq.topic", "#"));
        assertRefused("deletions", () -> shards.channel("a").queueUnbind("idle", "amq.direct", "idle"));
        assertRefused("deletions", () -> shards.channel("b").queueDelete("idle"));
        assertRefused("purges", () -> shards.channel("c").queuePurge("idle"));
        assertRefused("exclusive consumers",
                () -> shards.channel("a").basicConsume("idle", true, "", false, true, null, (_, _) -> {}, _ -> {}));
    }

    @ParameterizedTest
    @EnumSource
    void shouldRefuseNewQueuesAndSubscriptions(Client client) throws Exception {
        try (Connection connection = connect(client, "b", "refused-" + client)) {
            Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE);
            assertRefused("new subscriptions", () -> session.createConsumer(session.createTopic("shared")));
            assertRefused("new subscriptions",
                    () -> session.createDurableSubscriber(session.createTopic("shared"), "s"));
            assertRefused("new declarations",
                    () -> session.createProducer(session.createQueue("new")).send(session.createMessage()));
        }
    }

    @Test
    void shouldRefuseXaAndTheExclusiveConsumersOfOpenWire() throws Exception {
        try (XAConnection connection = new ActiveMQXAConnectionFactory("tcp://127.0.0.1:" + shards.port("c"))
                .createXAConnection("guest", "guest")) {
            XASession session = connection.createXASession();
            assertRefused("exclusive",
                    () -> session.createConsumer(session.createQueue("idle?consumer.exclusive=true")));
            XidImpl xid = new XidImpl(new byte[1], 1, new byte[1]);
            assertRefused("XA transactions", () -> {
                session.getXAResource().start(xid, XAResource.TMNOFLAGS);
                session.getXAResource().end(xid, XAResource.TMSUCCESS);
                session.getXAResource().prepare(xid);
            });
        }
    }

    @Test
    void shouldLetAnMqttClientPublishButKeepNoState() throws Exception {
        MqttClient client = new MqttClient("tcp://127.0.0.1:" + shards.port("b"), "device", new MemoryPersistence());
        client.setTimeToWait(TIMEOUT_MILLIS);
        MqttConnectOptions options = new MqttConnectOptions();
        options.setUserName("guest");
        options.setPassword("guest".toCharArray());
        options.setCleanSession(false);
        assertThatThrownBy(() -> client.connect(options)).isInstanceOf(MqttException.class);

        options.setCleanSession(true);
        client.connect(options);
        client.publish("readings", new byte[1], 1, false);
        assertThat(client.subscribeWithResponse("readings", 1).getGrantedQos()).containsExactly(0x80);
        assertThatThrownBy(() -> client.publish("readings", new byte[1], 1, true)).isInstanceOf(MqttException.class);
    }
}
