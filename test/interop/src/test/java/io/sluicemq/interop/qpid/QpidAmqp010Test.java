package io.sluicemq.interop.qpid;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.sluicemq.harness.BrokerUnderTest;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.testkit.TestDeadline;
import java.math.BigDecimal;
import java.util.Collections;
import java.util.Date;
import java.util.Enumeration;
import java.util.Map;
import javax.jms.Connection;
import javax.jms.JMSException;
import javax.jms.Message;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.Session;
import javax.jms.TextMessage;
import javax.jms.Topic;
import org.apache.qpid.client.AMQDestination;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Both address syntaxes and the options of this client over AMQP 0-10. The contract suite covers standard JMS. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("does not speak AMQP 0-10")
@Tag("full")
class QpidAmqp010Test {

    private static Session session(InteropFixture lab, String options) throws Exception {
        return connect(lab, options).createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    private static Connection connect(InteropFixture lab, String options) throws Exception {
        BrokerUnderTest broker = lab.broker();
        Connection connection = QpidClient.openUrl(
                "amqp://" + broker.user() + ":" + broker.password() + "@client" + broker.virtualHost() + "?" + options
                        + "brokerlist='tcp://" + broker.host() + ":" + broker.port() + "'",
                "0-10");
        lab.closing(connection::close);
        connection.start();
        return connection;
    }

    private static String text(Message message) throws JMSException {
        assertThat(message).as("a message in time").isNotNull();
        return ((TextMessage) message).getText();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "BURL:NAME",
                "BURL:direct://amq.direct//NAME?durable='true'",
                "BURL:direct:///NAME/NAME",
                "BURL:fanout://NAME-x//NAME?exchangeautodelete='true'",
                "BURL:topic://amq.topic/NAME/?exclusive='true'&autodelete='true'",
                "ADDR:NAME; {create: always, delete: receiver}",
                "ADDR:NAME; {create: receiver, assert: sender, node: {durable: true}}",
                "ADDR:NAME; {create: always, link: {x-bindings: [{exchange: 'amq.direct', key: 'NAME'}]}}",
                "ADDR:NAME/key; {create: always, delete: receiver, node: {type: topic, x-declare: {type: direct}}}",
                "ADDR:amq.topic/NAME; {link: {reliability: unreliable}}",
                "ADDR:amq.fanout",
                "ADDR:amq.match"
            })
    void shouldResolveAnAddress(String template, InteropFixture lab) throws Exception {
        String address = template.replace("NAME", lab.deleteAfterTest(lab.name("address")));
        Session session = session(lab, "");
        MessageConsumer consumer = session.createConsumer(session.createQueue(address));
        session.createProducer(session.createQueue(address)).send(session.createTextMessage("m"));
        assertThat(text(consumer.receive(TestDeadline.MILLIS))).isEqualTo("m");
        consumer.close();
        session.close();
    }

    @ParameterizedTest
    @ValueSource(strings = {"BURL:", "ADDR:"})
    void shouldKeepADurableSubscriptionUntilItsSelectorChanges(String syntax, InteropFixture lab) throws Exception {
        String name = lab.name("topic");
        Session session = session(lab, "");
        Session other = session(lab, "sync_publish='all'&");
        Topic topic = session.createTopic(syntax + name);
        MessageProducer producer = other.createProducer(other.createTopic(syntax + name));
        session.createDurableSubscriber(topic, name, "JMSPriority = 4", true).close();
        producer.send(other.createTextMessage("kept"));
        MessageConsumer same = session.createDurableSubscriber(topic, name, "JMSPriority = 4", true);
        assertThat(text(same.receive(TestDeadline.MILLIS))).isEqualTo("kept");
        same.close();
        producer.send(other.createTextMessage("discarded"));
        assertThat(session.createDurableSubscriber(topic, name, "JMSPriority > 0", true).receiveNoWait()).isNull();
        session.unsubscribe(name);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 10})
    void shouldBrowseAndReceiveBeyondThePrefetch(int prefetch, InteropFixture lab) throws Exception {
        Session session = session(lab, "maxprefetch='" + prefetch + "'&");
        Queue queue = session.createQueue(lab.queue());
        MessageProducer producer = session.createProducer(queue);
        for (int i = 0; i < 30; i++) {
            producer.send(session.createTextMessage("m" + i));
        }
        Enumeration<?> browsed = session.createBrowser(queue).getEnumeration();
        assertThat(Collections.list(browsed)).hasSize(30);
        MessageConsumer consumer = session.createConsumer(queue);
        for (int i = 0; i < 30; i++) {
            assertThat(text(consumer.receiveNoWait())).isEqualTo("m" + i);
        }
        assertThat(consumer.receiveNoWait()).isNull();
    }

    @Test
    void shouldNotCountAClosedSessionAsADeliveryAttempt(InteropFixture lab) throws Exception {
        String address = "ADDR:" + lab.deleteAfterTest(lab.name("limited"))
                + "; {create: always, node: {x-declare: {arguments: {'x-qpid-maximum-delivery-count': 2}}}}";
        Session sender = session(lab, "sync_publish='all'&");
        sender.createProducer(sender.createQueue(address)).send(sender.createTextMessage("m"));
        for (int i = 0; i < 4; i++) {
            Session session = connect(lab, "").createSession(true, Session.SESSION_TRANSACTED);
            Message message = session.createConsumer(session.createQueue(address)).receive(TestDeadline.MILLIS);
            assertThat(text(message)).isEqualTo("m");
            assertThat(message.getJMSRedelivered()).isEqualTo(i > 0);
            session.close();
        }
    }

    @Test
    void shouldStreamMoreThanTheReplayBuffer(InteropFixture lab) throws Exception {
        Session session = session(lab, "");
        Queue queue = session.createQueue(lab.queue());
        MessageProducer producer = session.createProducer(queue);
        String padding = "x".repeat(4000);
        for (int i = 0; i < 1200; i++) {
            producer.send(session.createTextMessage(i + padding));
        }
        MessageConsumer consumer = session.createConsumer(queue);
        for (int i = 0; i < 1200; i++) {
            assertThat(text(consumer.receive(TestDeadline.MILLIS))).isEqualTo(i + padding);
        }
    }

    @Test
    void shouldFailASynchronousSendToAMissingQueue(InteropFixture lab) throws Exception {
        Session session = session(lab, "sync_publish='all'&");
        MessageProducer producer = session.createProducer(session.createQueue("BURL:" + lab.name("missing")));
        assertThatThrownBy(() -> producer.send(session.createMessage())).hasMessageContaining("no queue");
    }

    @Test
    void shouldConvertValuesThatHaveNoEquivalent(InteropFixture lab) throws Exception {
        String name = lab.queue();
        BasicProperties properties = new BasicProperties.Builder()
                .priority(200)
                .messageId("order-1")
                .expiration("600000")
                .replyTo("/exchanges/amq.topic/a%2Eb")
                .headers(Map.of("price", new BigDecimal("1.5"), "time", new Date(0), "long", "x".repeat(70_000)))
                .build();
        lab.send(name, properties, "m");
        Session session = session(lab, "");
        Message message = session.createConsumer(session.createQueue(name)).receive(TestDeadline.MILLIS);
        assertThat(message.getJMSPriority()).isEqualTo(9);
        assertThat(message.getJMSMessageID()).startsWith("ID:");
        assertThat(message.getJMSExpiration()).isPositive();
        assertThat(message.getStringProperty("x-message-id")).isEqualTo("order-1");
        assertThat(message.getStringProperty("price")).isEqualTo("1.5");
        assertThat(((AMQDestination) message.getJMSReplyTo()).getSubject()).isEqualTo("a.b");
    }
}
