package io.sluicemq.interop.qpid;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import javax.jms.Connection;
import javax.jms.Destination;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageConsumer;
import javax.jms.Queue;
import javax.jms.Session;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Qpid's extensions of AMQP 0-8, 0-9 and 0-9-1 that the contract suite does not cover. */
@ExtendWith(InteropExtension.class)
@Tag("full")
class QpidDialectTest {

    private static final String NO_DIALECT = "does not implement Qpid's extensions";
    private static final String SELECTOR = "x-filter-jms-selector";

    private static Connection connect(InteropFixture lab, String version, String clientId) throws Exception {
        BrokerUnderTest broker = lab.broker();
        Connection connection = QpidClient.openUrl(
                "amqp://" + broker.user() + ":" + broker.password() + "@" + clientId + broker.virtualHost()
                        + "?sync_publish='all'&brokerlist='tcp://" + broker.host() + ":" + broker.port()
                        + "?sasl_mechs='PLAIN''",
                version);
        lab.closing(connection::close);
        connection.start();
        return connection;
    }

    private static Session session(Connection connection) throws JMSException {
        return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    private static void send(Session session, Destination destination, int... numbers) throws JMSException {
        for (int n : numbers) {
            Message message = session.createMessage();
            message.setIntProperty("n", n);
            session.createProducer(destination).send(message);
        }
    }

    private static void expect(MessageConsumer consumer, int... numbers) throws JMSException {
        for (int n : numbers) {
            assertThat(consumer.receive(TestDeadline.MILLIS).getIntProperty("n")).isEqualTo(n);
        }
    }

    @ParameterizedTest
    @CsvSource({"0-8, false", "0-9, false", "0-91, false", "0-91, true"})
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldFailASynchronousSendToAMissingQueue(String version, boolean transacted, InteropFixture lab)
            throws Exception {
        Session session = connect(lab, version, "").createSession(transacted, Session.AUTO_ACKNOWLEDGE);
        Queue missing = session.createQueue("BURL:direct://amq.direct//" + lab.name("missing"));

        assertThatThrownBy(() -> send(session, missing, 1)).hasMessageContaining("not accepted");
        send(session, session.createTopic(lab.name("unsubscribed")), 2);
    }

    @ParameterizedTest
    @CsvSource({"0-8, BURL:topic://amq.topic/%s/", "0-9, ADDR:amq.topic/%s", "0-91, %s"})
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldFilterADurableSubscriptionAcrossConnections(String version, String address, InteropFixture lab)
            throws Exception {
        String id = lab.name("client");
        String queue = lab.deleteAfterTest(id + ":s");
        Session other = session(connect(lab, version, ""));
        String name = address.replace("%s", lab.name("topic"));
        for (int stored = 1; stored <= 2; stored++) {
            Connection connection = connect(lab, version, id);
            Session own = session(connection);
            own.createDurableSubscriber(own.createTopic(name), "s", "n % 2 = 0", true).close();
            send(own, own.createTopic(name), 2);
            send(other, other.createTopic(name), 3, 4);
            connection.close();
            assertThat(lab.depth(queue)).isEqualTo(stored);
        }

        Session own = session(connect(lab, version, id));
        MessageConsumer changed = own.createDurableSubscriber(own.createTopic(name), "s", "n > 2", false);
        send(own, own.createTopic(name), 2, 5);
        expect(changed, 5);
    }

    @ParameterizedTest
    @CsvSource({"0-8, 0", "0-9, 1", "0-91, 0"})
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldGroupByTheHeaderOfTheQueue(String version, int shared, InteropFixture lab) throws Exception {
        String name = lab.queue(Map.of("qpid.group_header_key", "n", "qpid.shared_msg_group", shared));
        Session session = connect(lab, version, "").createSession(false, Session.CLIENT_ACKNOWLEDGE);
        Queue queue = session.createQueue("BURL:direct://amq.direct//" + name + "?durable='true'");
        MessageConsumer first = session.createConsumer(queue);
        send(session, queue, 1);
        expect(first, 1);
        MessageConsumer second = session.createConsumer(queue);

        send(session, queue, 1, 1, 2, 2, 1);

        expect(first, 1, 1, 1);
        expect(second, 2, 2);
    }

    @Test
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldDeliverACharacterPropertyAsAString(InteropFixture lab) throws Exception {
        String name = lab.queue();
        Session session = session(connect(lab, "0-9", ""));
        Message message = session.createMessage();
        message.setObjectProperty("grade", 'A');

        session.createProducer(session.createQueue("ADDR:" + name)).send(message);

        assertThat(lab.channel().basicGet(name, true).getProps().getHeaders().get("grade")).hasToString("A");
    }

    @Test
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldBrowseBeyondTheOutputWindow(InteropFixture lab) throws Exception {
        String name = lab.queue();
        lab.send(name, Collections.nCopies(40, "x".repeat(30_000)).toArray(String[]::new));
        Session session = connect(lab, "0-8", "").createSession(true, Session.SESSION_TRANSACTED);

        Enumeration<?> messages = session.createBrowser(session.createQueue("ADDR:" + name)).getEnumeration();

        assertThat(Collections.list(messages)).hasSize(40);
        session.commit();
        assertThat(lab.depth(name)).isEqualTo(40);
    }

    @Test
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldHoldADelayedMessage(InteropFixture lab) throws Exception {
        String name = lab.queue();
        Session session = session(connect(lab, "0-9", ""));

        send(session, session.createQueue("BURL:direct:////" + name + "?deliveryDelay='3600000'"), 1);
        send(session, session.createQueue("ADDR:" + name), 2);

        expect(session.createConsumer(session.createQueue("ADDR:" + name)), 2);
    }

    @Test
    @DisabledOnRabbitMq(NO_DIALECT)
    void shouldApplyEachSelectorOnlyToItsBinding(InteropFixture lab) throws Exception {
        String exchange = lab.exchange("topic", Map.of());
        String queue = lab.boundQueue(exchange, "all");
        lab.bind(queue, exchange, "*", Map.of(SELECTOR, "n = 1"));
        lab.bind(queue, exchange, "a", Map.of(SELECTOR, "n = 3"));
        lab.bind(queue, exchange, "a", Map.of(SELECTOR, "n = 2"));
        lab.bind(queue, exchange, "b", Map.of(SELECTOR, "n = 3"));
        lab.channel().queueUnbind(queue, exchange, "b", Map.of(SELECTOR, "n = 3"));

        for (String key : List.of("all", "a", "b")) {
            for (int n = 1; n <= 3; n++) {
                lab.publish(exchange, key, new BasicProperties.Builder().headers(Map.of("n", n)).build(), key + n);
            }
        }

        assertThat(lab.drain(queue)).containsExactly("all1", "all2", "all3", "a1", "a2", "b1");
        assertThatThrownBy(() -> lab.channel().queueBind(queue, exchange, "c", Map.of(SELECTOR, "n =")))
                .cause().hasMessageContainingAll("406", SELECTOR);
    }
}
