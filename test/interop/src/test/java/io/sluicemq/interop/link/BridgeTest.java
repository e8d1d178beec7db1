package io.sluicemq.interop.link;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.api.link.LinkState;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Static and demand-forwarding bridges. */
class BridgeTest extends LinkedBrokers {

    private static final String LIMIT =
            "address-settings: [{match: '%s', max-size-messages: %d, address-full-policy: block}]\n";

    /** The table of AMQ-3331. */
    @ParameterizedTest
    @ValueSource(strings = {"auto", "always-sync", "always-async"})
    @Tag("example-network-bridge")
    void shouldBlockOnlyTheFullQueue(String dispatchType) throws Exception {
        Node b = start("b", LIMIT.formatted("q2.*", 500));
        Node a = start("a", entry("bridges", b.port(), "queues: ['#'], remote-dispatch-type: " + dispatchType));
        for (String kind : List.of("persistent", "transient", "transacted")) {
            String q1 = "q1." + kind;
            String q2 = "q2." + kind;
            a.declare(q1, q2);
            Subscriber fast = b.declare(q1, q2).consume(q1, 500, true);
            Subscriber stalled = b.consume(q2, 1, false);
            Channel producer = a.channel.getConnection().createChannel();
            if (kind.equals("transacted")) {
                producer.txSelect();
            }
            var properties = kind.equals("transient") ? MessageProperties.BASIC : MessageProperties.PERSISTENT_BASIC;
            for (int i = 0; i < 1000; i++) {
                producer.basicPublish("", q2, properties, Node.body(i));
                producer.basicPublish("", q1, properties, Node.body(i));
                if (kind.equals("transacted") && i % 100 == 99) {
                    producer.txCommit();
                }
            }

            fast.awaitInOrder(1000);
            b.awaitReady(q2, 499);
            a.awaitReady(q2, 500);

            stalled.channel().close();
            b.consume(q2, 500, true).awaitInOrder(1000);
        }
    }

    @Test
    @Tag("full")
    void shouldForwardAQueueToTheAnycastQueuesOfAnAddress() throws Exception {
        Node b = start("b", """
                declarations:
                  - virtual-host: /
                    addresses:
                      - {name: jobs, queues: [{name: x, routing-type: anycast}, {name: y, routing-type: anycast}]}
                """);
        Node a = start("a", entry("bridges", b.port(), "queues: [jobs], forward: always"));

        for (int i = 0; i < 10; i++) {
            a.channel.basicPublish("", "jobs", MessageProperties.PERSISTENT_BASIC, Node.body(i));
        }

        b.awaitReady("x", 5);
        b.awaitReady("y", 5);
    }

    @Test
    @Tag("full")
    void shouldFollowAnAnycastAddressToItsQueues() throws Exception {
        String addresses = """
                declarations:
                  - virtual-host: /
                    addresses:
                      - {name: %s, queues: [{name: inbox, routing-type: anycast}]}
                      - {name: sales, queues: [{name: x, routing-type: anycast}, {name: y, routing-type: anycast}]}
                """;
        Node b = start("b", addresses.formatted("there")).declare("back");
        Node a = start("a", addresses.formatted("back") + entry("bridges", b.port(), "queues: [there, back, sales]"))
                .declare("there");
        a.publish("there", 0, 5);
        a.publish("inbox", 0, 5);
        a.publish("y", 0, 5);

        b.consume("inbox", 1, true).awaitInOrder(5);
        b.consume("back", 1, true).awaitInOrder(5);
        b.consume("y", 1, true).awaitInOrder(5);
    }

    @Test
    @Tag("full")
    void shouldAlwaysForwardTheQueueOfAnAnycastAddressToThatAddress() throws Exception {
        Node b = start("b", "").declare("jobs");
        Node a = start("a", """
                declarations: [{virtual-host: /, addresses: [{name: jobs, queues: [{name: x, routing-type: anycast}]}]}]
                """ + entry("bridges", b.port(), "queues: [jobs], forward: always"));

        a.publish("x", 0, 5);

        b.awaitReady("jobs", 5);
    }

    @Test
    @Tag("full")
    void shouldForwardOnlyOnDemandAndInBothDirections() throws Exception {
        Node b = start("b", "").declare("there", "back");
        Node a = start("a", entry("bridges", b.port(), "queues: ['#'], duplex: true")).declare("there", "back");
        a.publish("there", 0, 20);
        b.publish("back", 0, 20);

        a.consume("back", 1, true).awaitInOrder(20);
        a.awaitReady("there", 20);
        b.consume("there", 1, true).awaitInOrder(20);
    }

    @Test
    @Tag("full")
    void shouldForwardOnlyWhatSelectorsMatch() throws Exception {
        Node b = start("b", "");
        Node a = start("a", entry("bridges", b.port(), "queues: [q]"));
        Session source = a.jms();
        MessageProducer producer = source.createProducer(source.createQueue("q"));
        for (String colour : List.of("blue", "green", "red")) {
            TextMessage message = source.createTextMessage(colour);
            message.setStringProperty("colour", colour);
            producer.send(message);
        }

        Session target = b.jms();
        for (String colour : List.of("red", "green")) {
            MessageConsumer consumer = target.createConsumer(target.createQueue("q"), "colour = '" + colour + "'");
            assertThat(consumer.receive(TestDeadline.MILLIS).getBody(String.class)).isEqualTo(colour);
        }
        a.awaitReady("q", 1);
    }

    @Test
    @Tag("full")
    void shouldKeepTheOriginalFormOfALargeMessage() throws Exception {
        Node b = start("b", "").declare("from-a.q");
        Node a = start("a",
                entry("bridges", b.port(), "queues: [q], forward: always, remote-address: 'from-a.{name}'"));
        byte[] body = new byte[2 << 20];
        new Random(1).nextBytes(body);
        AMQP.BasicProperties properties = new AMQP.BasicProperties.Builder()
                .deliveryMode(2)
                .userId("guest")
                .clusterId("cluster")
                .expiration("600000")
                .headers(Map.of("nested", Map.of("price", new BigDecimal("1.50"))))
                .build();
        a.channel.queueBind("q", "amq.direct", "key");
        a.channel.basicPublish("amq.direct", "key", properties, body);

        b.awaitReady("from-a.q", 1);
        GetResponse received = b.channel.basicGet("from-a.q", true);
        assertThat(received.getProps()).isEqualTo(properties);
        assertThat(received.getEnvelope().getExchange()).isEqualTo("amq.direct");
        assertThat(received.getEnvelope().getRoutingKey()).isEqualTo("key");
        assertThat(received.getBody()).isEqualTo(body);
    }

    @Test
    @Tag("full")
    void shouldFollowTheCauseAcrossBrokers() throws Exception {
        String keys = "queues: [q], forward: always, max-hops: 2";
        Node c = start("c", LIMIT.formatted("q", 3));
        Node b = start("b", LIMIT.formatted("q", 5) + entry("bridges", c.port(), keys));
        Node a = start("a", entry("bridges", b.port(), keys));
        a.publish("q", 0, 20);

        a.awaitLink("q", LinkState.NO_CREDIT, "holds 5 of 5 messages", "holds 3 of 3 messages", "no consumers");
        a.awaitReady("q", 12);
        c.consume("q", 1, true).awaitInOrder(20);
        a.awaitLink("q", LinkState.FLOWING);
    }

    @Test
    @Tag("full")
    void shouldLinkMoreQueuesThanOneSessionHolds() throws Exception {
        Node b = start("b", "");
        Node a = start("a", entry("bridges", b.port(), "queues: ['q.*'], exclude: [q.0], forward: always"));
        for (int i = 0; i <= 520; i++) {
            a.channel.queueDeclareNoWait("q." + i, false, false, false, null);
            a.channel.basicPublish("", "q." + i, null, Node.body(i));
        }

        eventually(() -> assertThat(b.status().received()).isEqualTo(520));
        a.awaitReady("q.0", 1);
    }

    @Test
    @Tag("full")
    void shouldApplyAddedChangedAndRemovedEntriesOnReload() throws Exception {
        Node b = start("b", "").declare("q");
        Node a = start("a", "").declare("q");
        Subscriber subscriber = b.consume("q", 100, true);
        a.publish("q", 0, 500);

        a.reload(entry("bridges", b.port(), "queues: [q], forward: always, prefetch-size: 1"));
        eventually(() -> assertThat(subscriber.received()).isNotEmpty());
        a.reload(entry("bridges", b.port(), "queues: [q]"));
        subscriber.awaitInOrder(500);
        eventually(
                () -> assertThat(a.status().destinations()).allMatch(link -> link.unsettled() + link.inDoubt() == 0));
        a.reload("");
        a.publish("q", 0, 1);

        eventually(() -> assertThat(b.broker.links()).isEmpty());
        a.awaitReady("q", 1);
    }
}
