package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.MessageProperties;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.Destination;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Queues and subscriptions without a home shard, with producers and consumers on different shards. */
@Tag("full")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PartitionedQueueTest {

    private static final int TIMEOUT_MILLIS = 60_000;

    private static final String SETTINGS = """
            limits: {max-message-size: 3MiB}
            address-settings:
              - {match: "full.block", max-size-messages: 10, address-full-policy: block}
              - {match: "full.fail", max-size-messages: 10, address-full-policy: fail}
            topics:
              - key: slow
                slow-consumer: {message-count: 20, check-period: 100ms, policy: {name: delete}}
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
        shards = ShardedBrokers.start(directory, SETTINGS, "a", "b", "c");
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

    @ParameterizedTest
    @EnumSource
    void shouldGiveADurableSubscriberItsBacklogOnceOnEachShardThatItMovesTo(Client client) throws Exception {
        String topic = "moving." + client;
        List<Integer> received = new ArrayList<>();
        try (Connection producer = connect(client.other(), "a")) {
            Session sending = producer.createSession(Session.SESSION_TRANSACTED);
            int sent = 0;
            for (String shard : List.of("b", "c", "a", "b")) {
                try (Connection connection = connect(client, shard, topic)) {
                    Session session = connection.createSession(Session.SESSION_TRANSACTED);
                    MessageConsumer subscriber = session.createDurableSubscriber(session.createTopic(topic), "s");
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

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldGiveASharedSubscriptionEachMessageOnce(boolean durable) throws Exception {
        String name = "shared-" + durable;
        List<Integer> received = new CopyOnWriteArrayList<>();
        try (Connection a = connect(Client.ACTIVEMQ, "a"); Connection b = connect(Client.QPID_JMS, "b");
                Connection c = connect(Client.QPID_JMS, "c")) {
            for (Connection connection : List.of(b, c)) {
                Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE);
                MessageConsumer consumer = durable
                        ? session.createSharedDurableConsumer(session.createTopic(name), name)
                        : session.createSharedConsumer(session.createTopic(name), name);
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

            Message received = server.createConsumer(server.createQueue("requests." + client)).receive(TIMEOUT_MILLIS);
            server.createProducer(received.getJMSReplyTo()).send(server.createTextMessage("reply"));

            assertThat(((TextMessage) replies.receive(TIMEOUT_MILLIS)).getText()).isEqualTo("reply");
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
    void shouldGiveAnExclusiveConsumerTheGroupsThatWentToAnotherShardBefore() throws Exception {
        try (Connection a = connect(Client.ACTIVEMQ, "a"); Connection b = connect(Client.QPID_JMS, "b")) {
            Session local = a.createSession(Session.AUTO_ACKNOWLEDGE);
            Session remote = b.createSession(Session.AUTO_ACKNOWLEDGE);
            MessageProducer producer = local.createProducer(local.createQueue("grouped"));
            Message message = local.createMessage();
            message.setStringProperty("JMSXGroupID", "g");
            message.setIntProperty("number", 0);
            producer.send(message);
            assertThat(receive(remote.createConsumer(remote.createQueue("grouped")), 1)).containsExactly(0);

            MessageConsumer exclusive = local.createConsumer(local.createQueue("grouped?consumer.exclusive=true"));
            message.setIntProperty("number", 1);
            producer.send(message);

            assertThat(receive(exclusive, 1)).containsExactly(1);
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
    void shouldDisconnectASlowSubscriberWhoseProducerIsOnAnotherShard() throws Exception {
        Channel a = shards.channel("a");
        Channel b = shards.channel("b");
        b.queueDeclare("slow", true, false, true, null);
        b.queueBind("slow", "amq.topic", "slow");
        b.basicQos(1);
        b.basicConsume("slow", false, (_, _) -> {}, _ -> {});

        for (int i = 0; i < 100; i++) {
            a.basicPublish("amq.topic", "slow", MessageProperties.PERSISTENT_BASIC, new byte[10]);
        }

        eventually(() -> assertThat(b.getCloseReason()).isNotNull().hasMessageContaining("too slow"));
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
}
