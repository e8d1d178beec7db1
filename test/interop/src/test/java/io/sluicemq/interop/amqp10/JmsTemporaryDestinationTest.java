package io.sluicemq.interop.amqp10;

import static io.sluicemq.interop.amqp10.QpidJmsClient.receive;
import static io.sluicemq.interop.amqp10.QpidJmsClient.send;
import static io.sluicemq.interop.amqp10.QpidJmsClient.shouldBeEmpty;
import static io.sluicemq.interop.amqp10.QpidJmsClient.text;
import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.lab.BugReport;
import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import jakarta.jms.Connection;
import jakarta.jms.InvalidDestinationException;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.QueueRequestor;
import jakarta.jms.QueueSession;
import jakarta.jms.Session;
import jakarta.jms.TemporaryQueue;
import jakarta.jms.TemporaryTopic;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Temporary queues and topics with Qpid JMS: request-reply, access and lifetime. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("speaks AMQP 1.0 with a plugin only")
@Tag("full")
class JmsTemporaryDestinationTest {

    /** Replies to each request at its reply-to destination. */
    private static void serve(InteropFixture lab, Queue requests) throws Exception {
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        MessageProducer replies = session.createProducer(null);
        session.createConsumer(requests).setMessageListener(request -> {
            try {
                Message reply = session.createTextMessage("re: " + text(request));
                reply.setJMSCorrelationID(request.getJMSMessageID());
                replies.send(request.getJMSReplyTo(), reply);
            } catch (JMSException e) {
                throw new IllegalStateException(e);
            }
        });
    }

    @Test
    @Spec("1.0 §3.5.10")
    void shouldServeTheQueueRequestor(InteropFixture lab) throws Exception {
        Queue requests = QpidJmsClient.queue(lab);
        serve(lab, requests);
        JmsConnectionFactory factory = (JmsConnectionFactory) QpidJmsClient.factory(lab);
        var connection = factory.createQueueConnection();
        lab.closing(connection::close);
        connection.start();
        QueueSession session = connection.createQueueSession(false, Session.AUTO_ACKNOWLEDGE);
        QueueRequestor requestor = new QueueRequestor(session, requests);
        for (int i = 0; i < 10; i++) {
            assertThat(text(requestor.request(session.createTextMessage("q" + i)))).isEqualTo("re: q" + i);
        }
        requestor.close();
    }

    @Test
    @Spec({"1.0 §3.5.10", "1.0 §3.5.11"})
    void shouldEndTemporaryQueuesWithTheirConnection(InteropFixture lab) throws Exception {
        Connection connection = QpidJmsClient.connect(lab);
        long before = lab.counters().queues();
        Session session = connection.createSession();
        TemporaryQueue deleted = session.createTemporaryQueue();
        TemporaryQueue left = session.createTemporaryQueue();
        send(session, left, "m");
        lab.embedded().barrier();
        assertThat(lab.counters().queues()).isEqualTo(before + 2);
        deleted.delete();
        lab.embedded().barrier();
        assertThat(lab.counters().queues()).isEqualTo(before + 1);
        assertThatThrownBy(() -> send(session, deleted, "m")).isInstanceOf(JMSException.class);
        session.close();
        assertThat(lab.counters().queues()).as("owned by the connection").isEqualTo(before + 1);
        TemporaryTopic topic = connection.createSession().createTemporaryTopic();
        assertThat(lab.exchangeExists(topic.getTopicName())).isTrue();
        connection.close();
        assertReaches(() -> lab.counters().queues(), before);
        assertThat(lab.exchangeExists(topic.getTopicName())).isFalse();
    }

    @Test
    @Spec({"1.0 §3.5.10", "1.0 §2.6.3"})
    @BugReport("QPID-8164 (Broker-J)")
    void shouldRefuseForeignConsumerOnTemporaryQueue(InteropFixture lab) throws Exception {
        Connection owner = QpidJmsClient.connect(lab);
        Session owning = owner.createSession();
        TemporaryQueue temporary = owning.createTemporaryQueue();
        Connection other = QpidJmsClient.connect(lab);
        Session session = other.createSession();
        // Use the plain name, because the client itself rejects a foreign TemporaryQueue.
        Queue named = new JmsQueue(temporary.getQueueName());
        assertThatThrownBy(() -> session.createConsumer(named)).isInstanceOf(JMSException.class);
        assertThatThrownBy(() -> session.createBrowser(named).getEnumeration().hasMoreElements())
                .isInstanceOf(JMSException.class);
        MessageProducer producer = session.createProducer(temporary);
        producer.send(session.createTextMessage("from another"));
        assertThat(text(receive(owning.createConsumer(temporary)))).isEqualTo("from another");
        owner.close();
        assertThatThrownBy(() -> producer.send(session.createTextMessage("too late")))
                .isInstanceOf(JMSException.class);
        assertThatThrownBy(() -> session.createProducer(temporary)).isInstanceOf(InvalidDestinationException.class);
        assertThatThrownBy(() -> session.createProducer(null).send(named, session.createMessage()))
                .isInstanceOf(InvalidDestinationException.class);
        assertThat(lab.queueExists(temporary.getQueueName())).isFalse();
    }

    @Test
    @Spec("1.0 §3.5.10")
    void shouldRefuseToDeleteDestinationInUse(InteropFixture lab) throws Exception {
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        TemporaryQueue queue = session.createTemporaryQueue();
        MessageConsumer consumer = session.createConsumer(queue);
        assertThatThrownBy(queue::delete).isInstanceOf(JMSException.class);
        send(session, queue, "m");
        assertThat(text(receive(consumer))).isEqualTo("m");
        shouldBeEmpty(consumer);
        consumer.close();
        queue.delete();
        for (int i = 0; i < 100; i++) {
            session.createTemporaryQueue().delete();
            session.createTemporaryTopic().delete();
        }
    }
}
