package io.sluicemq.interop.shard;

import static io.sluicemq.interop.shard.ShardedBrokers.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.bridge.BridgeState;
import io.sluicemq.cli.admin.AddressLimitCommand;
import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import jakarta.jms.XAConnection;
import jakarta.jms.XASession;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import org.apache.activemq.artemis.core.transaction.impl.XidImpl;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/** A queue whose home is shard b behaves like one queue for the clients of all shards. */
@Tag("full")
class HomeQueueTest {

    private static final long TIMEOUT_MILLIS = 60_000;
    private static final String SETTINGS = """
            http: {enabled: true, port: 0}
            users: [{name: guest, password: guest, role: administrator}]
            address-settings:
              - {match: "home.#", home-shard: b}
              - {match: "home.full", max-size-messages: 5, address-full-policy: block}
              - {match: "home.failing", max-delivery-attempts: 3, dead-letter-address: home.dead}
            """;

    private static ShardedBrokers shards;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        shards = ShardedBrokers.start(directory, SETTINGS, "a", "b", "c");
        ShardTopicsTest.awaitDataConnections(shards);
    }

    @AfterAll
    static void stop() throws Exception {
        shards.close();
    }

    private static ConnectionFactory factory(String protocol, String shard) {
        String address = "://127.0.0.1:" + shards.port(shard);
        return switch (protocol) {
            case "core" -> shards.closing(new ActiveMQConnectionFactory(
                    "tcp" + address + "?useTopologyForLoadBalancing=false"));
            case "openwire" -> new org.apache.activemq.ActiveMQConnectionFactory("tcp" + address);
            default -> new JmsConnectionFactory("amqp" + address);
        };
    }

    private static Connection connect(String protocol, String shard) throws JMSException {
        Connection connection = factory(protocol, shard).createConnection("guest", "guest");
        connection.start();
        return connection;
    }

    private static List<String> numbers(int from, int to) {
        return IntStream.range(from, to).mapToObj(Integer::toString).toList();
    }

    private static List<String> receive(MessageConsumer consumer, int count) throws JMSException {
        List<String> bodies = new ArrayList<>();
        while (bodies.size() < count) {
            Message message = consumer.receive(TIMEOUT_MILLIS);
            assertThat(message).as("the message after %s", bodies).isNotNull();
            bodies.add(((TextMessage) message).getText());
        }
        return bodies;
    }

    private static Channel declare(String shard, String queue, Map<String, Object> arguments) throws Exception {
        Channel channel = shards.channel(shard);
        channel.queueDeclare(queue, true, false, false, arguments);
        return channel;
    }

    private static void publish(Channel channel, String queue, List<String> bodies) throws Exception {
        for (String body : bodies) {
            channel.basicPublish("", queue, MessageProperties.PERSISTENT_TEXT_PLAIN, body.getBytes(UTF_8));
        }
        channel.waitForConfirmsOrDie(TIMEOUT_MILLIS);
    }

    /** An AMQP 0-9-1 consumer and what it has received. */
    private record Subscriber(Channel channel, BlockingQueue<Delivery> deliveries) {

        static Subscriber on(String shard, String queue, int prefetch, boolean exclusive) throws Exception {
            Subscriber subscriber = new Subscriber(shards.channel(shard), new LinkedBlockingQueue<>());
            subscriber.channel.basicQos(prefetch);
            subscriber.channel.basicConsume(
                    queue, false, "", false, exclusive, null, (_, each) -> subscriber.deliveries.add(each), _ -> {});
            return subscriber;
        }

        Delivery next() throws InterruptedException {
            Delivery next = deliveries.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            assertThat(next).isNotNull();
            return next;
        }

        List<String> acknowledge(int count) throws Exception {
            List<String> bodies = new ArrayList<>();
            while (bodies.size() < count) {
                Delivery next = next();
                bodies.add(new String(next.getBody(), UTF_8));
                channel.basicAck(next.getEnvelope().getDeliveryTag(), false);
            }
            return bodies;
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"core", "openwire", "amqp"})
    void shouldKeepTheOrderForAConsumerThatRollsBackAndMovesWithPrefetchedMessages(String protocol) throws Exception {
        String queue = "home.roving." + protocol;
        try (Connection connection = connect(protocol, "c")) {
            Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
            MessageProducer producer = session.createProducer(session.createQueue(queue));
            for (String body : numbers(0, 60)) {
                producer.send(session.createTextMessage(body));
            }
            session.commit();
        }

        int next = 0;
        for (String shard : List.of("a", "c", "b", "a", "b", "c")) {
            try (Connection connection = connect(protocol, shard)) {
                Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
                MessageConsumer consumer = session.createConsumer(session.createQueue(queue));
                assertThat(receive(consumer, 3)).as(shard).isEqualTo(numbers(next, next + 3));
                session.rollback();
                assertThat(receive(consumer, 10)).as(shard).isEqualTo(numbers(next, next += 10));
                session.commit();
            }
            awaitReturned(shard, queue);
        }
    }

    /** As on one broker, a client's close can return before its prefetched messages do. */
    private static void awaitReturned(String shard, String queue) {
        eventually(() -> assertThat(new ShardOperator(shards, shard, "guest").get("queues/%2F").valueStream()
                .filter(each -> each.path("name").asString().contains(queue)))
                .isNotEmpty()
                .allMatch(each -> each.path("messages_unacknowledged").asInt(-1) == 0));
    }

    @Test
    void shouldGiveEachGroupToOneConsumerOfAnyShard() throws Exception {
        try (Connection first = connect("amqp", "a"); Connection second = connect("amqp", "c")) {
            BlockingQueue<String> received = new LinkedBlockingQueue<>();
            for (Connection connection : List.of(first, second)) {
                Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
                String name = connection.equals(first) ? "first" : "second";
                session.createConsumer(session.createQueue("home.groups")).setMessageListener(message -> {
                    try {
                        received.add(message.getStringProperty("JMSXGroupID") + " " + name);
                    } catch (JMSException e) {
                        received.add(e.toString());
                    }
                });
            }
            for (Connection connection : List.of(first, second)) {
                Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
                MessageProducer producer = session.createProducer(session.createQueue("home.groups"));
                for (int i = 0; i < 20; i++) {
                    Message message = session.createMessage();
                    message.setStringProperty("JMSXGroupID", "group" + i % 4);
                    producer.send(message);
                }
            }

            eventually(() -> assertThat(received).hasSize(40));
            assertThat(received.stream().distinct()).hasSize(4);
        }
    }

    @Test
    void shouldRefuseOtherConsumersWhileAnyShardHasAnExclusiveOne() throws Exception {
        publish(declare("c", "home.exclusive", Map.of()), "home.exclusive", numbers(0, 10));
        Subscriber exclusive = Subscriber.on("a", "home.exclusive", 5, true);
        assertThat(exclusive.acknowledge(3)).isEqualTo(numbers(0, 3));

        assertThatThrownBy(() -> Subscriber.on("b", "home.exclusive", 5, false)).isInstanceOf(IOException.class)
                .hasStackTraceContaining("ACCESS_REFUSED");
        // A home that answers late cancels the consumer instead.
        eventually(() -> assertThatThrownBy(() -> Subscriber.on("c", "home.exclusive", 5, false))
                .hasStackTraceContaining("ACCESS_REFUSED"));

        exclusive.channel.close();
        eventually(() -> assertThat(new ShardOperator(shards, "b", "guest").get("queues/%2F/home.exclusive?shard=b")
                .path("messages_ready").asInt()).isEqualTo(7));
        assertThat(Subscriber.on("c", "home.exclusive", 5, false).acknowledge(7)).isEqualTo(numbers(3, 10));
    }

    @Test
    void shouldAcceptANoLocalConsumerOnlyOnTheHome() throws Exception {
        Channel away = declare("a", "home.no-local", Map.of());
        assertThatThrownBy(() -> away.basicConsume("home.no-local", true, "", true, false, null, (_, _) -> {}, _ -> {}))
                .hasStackTraceContaining("PRECONDITION_FAILED").hasStackTraceContaining("home shard");

        Channel channel = declare("b", "no-local", Map.of());
        channel.basicConsume("home.no-local", true, "", true, false, null, (_, _) -> {}, _ -> {});
        CompletableFuture<String> cancelled = new CompletableFuture<>();
        channel.basicConsume("no-local", true, "tag", true, false, null, (_, _) -> {}, cancelled::complete);
        shards.yaml = SETTINGS + "  - {match: no-local, home-shard: a}\n";
        shards.reload("a");
        assertThat(cancelled.get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)).isEqualTo("tag");
    }

    @Test
    void shouldKeepAStandbyConsumerWaitingUntilTheShardOfTheActiveOneIsBack() throws Exception {
        Channel producer = declare("a", "home.single", Map.of("x-single-active-consumer", true));
        publish(producer, "home.single", numbers(0, 20));
        Subscriber active = Subscriber.on("c", "home.single", 5, false);
        assertThat(active.next().getBody()).asString(UTF_8).isEqualTo("0");
        Subscriber standby = Subscriber.on("a", "home.single", 5, false);

        shards.restart("c");

        assertThat(standby.acknowledge(20)).isEqualTo(numbers(0, 20));
    }

    @Test
    void shouldBrowseAndGetTheLastValuesOfAllShards() throws Exception {
        for (String shard : List.of("a", "c")) {
            Channel channel = declare(shard, "home.prices", Map.of("x-last-value-key", "product"));
            for (String product : List.of("tea", shard)) {
                channel.basicPublish("", "home.prices", new BasicProperties.Builder().contentType("text/plain")
                        .headers(Map.of("product", product)).build(), (product + " from " + shard).getBytes(UTF_8));
            }
            List<String> expected =
                    shard.equals("a")
                            ? List.of("tea from a", "a from a")
                            : List.of("a from a", "tea from c", "c from c");
            for (String protocol : List.of("core", "openwire", "amqp")) {
                try (Connection connection = connect(protocol, "a")) {
                    eventually(() -> assertThat(browse(connection, "home.prices")).as(protocol).isEqualTo(expected));
                }
            }
        }

        Channel channel = shards.channel("c");
        List<GetResponse> responses = new ArrayList<>();
        eventually(() -> {
            if (channel.basicGet("home.prices", true) instanceof GetResponse response) {
                responses.add(response);
            }
            assertThat(responses).hasSize(3);
        });
        assertThat(responses).map(GetResponse::getMessageCount).containsExactly(2, 1, 0);
        assertThat(channel.basicGet("home.prices", true)).isNull();
    }

    private static List<String> browse(Connection connection, String queue) throws JMSException {
        try (Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE)) {
            List<String> bodies = new ArrayList<>();
            Enumeration<?> messages = session.createBrowser(session.createQueue(queue)).getEnumeration();
            for (Object each : Collections.list(messages)) {
                bodies.add(((TextMessage) each).getText());
            }
            return bodies;
        }
    }

    @Test
    void shouldSelectLargeAndScheduledMessagesAtTheHome() throws Exception {
        byte[] body = new byte[3 << 20];
        new Random(1).nextBytes(body);
        try (Connection sender = connect("core", "a"); Connection receiver = connect("amqp", "c")) {
            Session session = sender.createSession(false, Session.AUTO_ACKNOWLEDGE);
            MessageProducer producer = session.createProducer(session.createQueue("home.large"));
            producer.send(session.createTextMessage("small"));
            BytesMessage large = session.createBytesMessage();
            large.writeBytes(body);
            large.setBooleanProperty("large", true);
            producer.setDeliveryDelay(200);
            producer.send(large);

            Session other = receiver.createSession(true, Session.SESSION_TRANSACTED);
            MessageConsumer selective = other.createConsumer(other.createQueue("home.large"), "large = TRUE");
            assertThat(selective.receive(TIMEOUT_MILLIS).getBody(byte[].class)).isEqualTo(body);
            other.rollback();
            assertThat(selective.receive(TIMEOUT_MILLIS).getBody(byte[].class)).isEqualTo(body);
            other.commit();
            assertThat(selective.receiveNoWait()).isNull();
            assertThat(receive(other.createConsumer(other.createQueue("home.large")), 1)).containsExactly("small");
        }
    }

    @Test
    void shouldCountFailuresOverAllShardsAndDeadLetterIntoAHomeQueue() throws Exception {
        publish(declare("a", "home.failing", Map.of()), "home.failing", List.of("failed"));
        for (String shard : List.of("a", "c", "a")) {
            Subscriber subscriber = Subscriber.on(shard, "home.failing", 1, false);
            subscriber.next();
            subscriber.channel.close();
        }
        publish(shards.channel("a"), "home.failing", List.of("rejected"));
        Subscriber subscriber = Subscriber.on("c", "home.failing", 1, false);
        Delivery next = subscriber.next();
        assertThat(next.getBody()).asString(UTF_8).isEqualTo("rejected");
        subscriber.channel.basicReject(next.getEnvelope().getDeliveryTag(), false);

        assertThat(Subscriber.on("a", "home.dead", 5, false).acknowledge(2))
                .containsExactlyInAnyOrder("failed", "rejected");
    }

    @Test
    void shouldCompleteAPreparedBranchAfterItsShardHasRestarted() throws Exception {
        publish(declare("a", "home.xa", Map.of()), "home.xa", numbers(0, 6));
        Xid committed = new XidImpl(new byte[] {1}, 1, new byte[] {1});
        Xid rolledBack = new XidImpl(new byte[] {1}, 1, new byte[] {2});
        try (XAConnection connection = xaConnection()) {
            XASession session = connection.createXASession();
            MessageConsumer consumer = session.createConsumer(session.createQueue("home.xa"));
            for (Xid xid : List.of(committed, rolledBack)) {
                session.getXAResource().start(xid, XAResource.TMNOFLAGS);
                receive(consumer, 2);
                session.getXAResource().end(xid, XAResource.TMSUCCESS);
                session.getXAResource().prepare(xid);
            }
        }

        shards.restart("c");
        Subscriber subscriber = Subscriber.on("a", "home.xa", 10, false);
        assertThat(subscriber.acknowledge(2)).isEqualTo(numbers(4, 6));
        try (XAConnection connection = xaConnection()) {
            XAResource resource = connection.createXASession().getXAResource();
            resource.commit(committed, false);
            resource.rollback(rolledBack);
        }

        assertThat(subscriber.acknowledge(2)).isEqualTo(numbers(2, 4));
        publish(subscriber.channel, "home.xa", List.of("last"));
        assertThat(subscriber.acknowledge(1)).containsExactly("last");
    }

    private static XAConnection xaConnection() throws JMSException {
        XAConnection connection =
                ((ActiveMQConnectionFactory) factory("core", "c")).createXAConnection("guest", "guest");
        connection.start();
        return connection;
    }

    @Test
    void shouldKeepTheOrderOfADurableSubscriberThatMoves() throws Exception {
        int next = 0;
        for (String shard : List.of("a", "c", "b")) {
            try (Connection connection = factory("amqp", shard).createConnection("guest", "guest")) {
                connection.start();
                Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
                MessageConsumer consumer = session.createSharedDurableConsumer(
                        session.createTopic("home.news"), "everything");
                for (String body : next == 0 ? numbers(0, 30) : List.<String>of()) {
                    session.createProducer(session.createTopic("home.news")).send(session.createTextMessage(body));
                }
                session.commit();
                assertThat(receive(consumer, 10)).isEqualTo(numbers(next, next += 10));
                session.commit();
            }
            awaitReturned(shard, "everything");
        }
    }

    @Test
    void shouldConfirmWhileTheHomeIsDownAndReportWhenItIsFull() throws Exception {
        Channel producer = declare("a", "home.full", Map.of());
        shards.stop("b");
        try {
            publish(producer, "home.full", numbers(0, 5));
            assertThat(producer.basicGet("home.full", true)).isNull();
        } finally {
            shards.start("b");
        }
        publish(producer, "home.full", numbers(5, 8));

        eventually(() -> assertThat(shards.broker("a").links()).flatMap(link -> link.links())
                .filteredOn(link -> link.queue().equals("home.full") && link.state() == BridgeState.NO_CREDIT)
                .flatMap(link -> link.reasons())
                .contains("the queue has no consumers"));
        assertThat(Subscriber.on("a", "home.full", 2, false).acknowledge(8)).isEqualTo(numbers(0, 8));
    }

    @Test
    void shouldKeepConsumersAndMessagesWhenTheSettingChanges() throws Exception {
        Channel producer = declare("a", "moving", Map.of());
        Subscriber subscriber = Subscriber.on("c", "moving", 3, false);
        List<String> received = new ArrayList<>();
        int sent = 0;
        for (String home : List.of("b", "a", "c", "b", "none")) {
            publish(producer, "moving", numbers(sent, sent += 10));
            received.addAll(subscriber.acknowledge(4));
            shards.yaml = SETTINGS + "  - {match: moving, home-shard: " + home + "}\n";
            shards.reload("a");
        }
        received.addAll(subscriber.acknowledge(sent - received.size()));

        assertThat(received).containsExactlyInAnyOrderElementsOf(numbers(0, sent));
    }

    @Test
    void shouldCountEachMessageOnceAndLetAnOperatorReleaseThoseOfAStoppedShard() throws Exception {
        publish(declare("a", "home.doubt", Map.of()), "home.doubt", numbers(0, 3));
        Xid xid = new XidImpl(new byte[] {2}, 1, new byte[] {1});
        try (XAConnection connection = xaConnection()) {
            XASession session = connection.createXASession();
            session.getXAResource().start(xid, XAResource.TMNOFLAGS);
            receive(session.createConsumer(session.createQueue("home.doubt")), 1);
            session.getXAResource().end(xid, XAResource.TMSUCCESS);
            session.getXAResource().prepare(xid);
        }
        ShardOperator home = new ShardOperator(shards, "b", "guest");
        eventually(() -> {
            JsonNode queue = home.get("queues/%2F/home.doubt");
            assertThat(queue.path("messages_ready").asInt()).isEqualTo(2);
            assertThat(queue.path("messages_unacknowledged").asInt()).isEqualTo(1);
        });

        shards.stop("c");
        try {
            Subscriber waiting = Subscriber.on("b", "home.doubt", 5, false);
            eventually(() -> assertThat(shards.broker("b").links()).flatMap(link -> link.links())
                    .anyMatch(link -> link.queue().equals("home.doubt") && link.inDoubt() == 1));
            assertThat(home.send("POST", "/api/links/%2F/c/release", "").statusCode()).isEqualTo(200);

            assertThat(waiting.acknowledge(3)).isEqualTo(numbers(0, 3));
        } finally {
            shards.start("c");
        }
        try (XAConnection connection = xaConnection()) {
            connection.createXASession().getXAResource().rollback(xid);
        }
    }

    @Test
    void shouldRejectAHomeThatIsNotAShard(@TempDir Path directory) {
        assertThat(
                new ShardOperator(shards, "c", "guest").run(new AddressLimitCommand(), "other.#", "home-shard=d").err())
                .contains("expected one of a, b, c");

        ShardedBrokers others = new ShardedBrokers(directory, "a");
        others.yaml = SETTINGS;

        assertThatThrownBy(() -> others.launch("a", others.config("a")))
                .hasStackTraceContaining("a.yaml:5").hasStackTraceContaining("home-shard is 'b': expected one of a");
        assertThatThrownBy(() -> others.launch("a", SETTINGS))
                .hasStackTraceContaining("expected a shards section that lists it");
    }
}
