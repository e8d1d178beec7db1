package io.sluicemq.interop.amqp10;

import static io.sluicemq.interop.amqp10.QpidJmsClient.receive;
import static io.sluicemq.interop.amqp10.QpidJmsClient.send;
import static io.sluicemq.interop.amqp10.QpidJmsClient.text;
import static io.sluicemq.interop.amqp10.QpidJmsClient.texts;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.server.AddressOptions;
import jakarta.jms.Connection;
import jakarta.jms.InvalidDestinationException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import jakarta.jms.Topic;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Dead-letter and expiry settings on queues auto-created by Qpid JMS. */
@Tag("full")
class JmsDeadLettersTest {

    private static final int ATTEMPTS = 3;

    private EmbeddedBroker broker;
    private Connection connection;

    @BeforeEach
    void start() throws Exception {
        broker = EmbeddedBroker.startSmall(builder -> builder.addressSettings(
                AddressOptions.match("#").maxDeliveryAttempts(ATTEMPTS).deadLetterAddress("DLQ"),
                AddressOptions.match("orders").expiryAddress("stale")));
        connection = QpidJmsClient.connect(InteropFixture.at(broker));
    }

    @AfterEach
    void stop() throws Exception {
        connection.close();
        broker.close();
    }

    /** Rolls back every delivery until redelivery stops. */
    private void rollBackUntilExhausted(Session session, MessageConsumer consumer) throws Exception {
        for (int i = 1; i <= ATTEMPTS; i++) {
            Message message = receive(consumer);
            assertThat(message.getIntProperty("JMSXDeliveryCount")).isEqualTo(i);
            session.rollback();
        }
        QpidJmsClient.shouldBeEmpty(consumer);
    }

    private MessageConsumer consumer(String queue) throws Exception {
        return connection.createSession().createConsumer(new JmsQueue(queue));
    }

    @Test
    @Spec("1.0 §3.2.1")
    void shouldDeadLetterAfterMaxDeliveryAttempts() throws Exception {
        Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
        MessageConsumer consumer = session.createConsumer(new JmsQueue("orders"));
        send(session, new JmsQueue("orders"), "bad");
        session.commit();

        rollBackUntilExhausted(session, consumer);

        Message letter = receive(consumer("DLQ"));
        assertThat(text(letter)).isEqualTo("bad");
    }

    @Test
    @Spec("1.0 §3.2.1")
    void shouldDeadLetterFromSubscription() throws Exception {
        Topic topic = new JmsTopic("news");
        Session session = connection.createSession(true, Session.SESSION_TRANSACTED);
        MessageConsumer consumer = session.createConsumer(topic);
        send(session, topic, "bad");
        session.commit();

        rollBackUntilExhausted(session, consumer);

        assertThat(text(receive(consumer("DLQ")))).isEqualTo("bad");
    }

    @Test
    @Spec("1.0 §3.2.1")
    void shouldMoveExpiredMessageToExpiryAddress() throws Exception {
        Session session = connection.createSession();
        MessageProducer producer = session.createProducer(new JmsQueue("orders"));
        producer.setTimeToLive(1);
        producer.send(session.createTextMessage("late"));

        Message letter = receive(consumer("stale"));
        assertThat(text(letter)).isEqualTo("late");
        QpidJmsClient.shouldBeEmpty(consumer("DLQ"));
    }

    @Test
    @Spec("1.0 §3.2.1")
    void shouldDeadLetterExpiredMessageWithoutExpiryAddress() throws Exception {
        Session session = connection.createSession();
        MessageProducer producer = session.createProducer(new JmsQueue("invoices"));
        producer.setTimeToLive(1);
        producer.send(session.createTextMessage("late"));

        assertThat(texts(consumer("DLQ"), 1)).containsExactly("late");
    }

    @Test
    void shouldNotAutoCreateWhenDisabled() throws Exception {
        try (EmbeddedBroker strict =
                EmbeddedBroker.startSmall(builder -> builder.autoCreateQueues(false));
                Connection other = QpidJmsClient.connect(InteropFixture.at(strict))) {
            Session session = other.createSession();
            assertThatThrownBy(() -> session.createProducer(new JmsQueue("orders")))
                    .isInstanceOf(InvalidDestinationException.class)
                    .hasMessageContaining("orders");
            MessageConsumer consumer = session.createConsumer(new JmsTopic("news"));
            send(session, new JmsTopic("news"), "free");
            assertThat(text(receive(consumer))).isEqualTo("free");
        }
    }
}
