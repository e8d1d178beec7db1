package io.sluicemq.interop.amqp10;

import static io.sluicemq.interop.amqp10.QpidJmsClient.receive;
import static io.sluicemq.interop.amqp10.QpidJmsClient.send;
import static io.sluicemq.interop.amqp10.QpidJmsClient.shouldBeEmpty;
import static io.sluicemq.interop.amqp10.QpidJmsClient.text;
import static io.sluicemq.interop.amqp10.QpidJmsClient.texts;
import static io.sluicemq.interop.lab.InteropFixture.numbers;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.lab.DisabledOnRabbitMq;
import io.sluicemq.interop.lab.InteropExtension;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import jakarta.jms.Connection;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The acknowledgement modes of Qpid JMS. */
@ExtendWith(InteropExtension.class)
@DisabledOnRabbitMq("speaks AMQP 1.0 with a plugin only")
@Tag("full")
class JmsAcknowledgeTest {

    /** A Qpid JMS extension. */
    private static final int INDIVIDUAL = 101;
    private static final String DELIVERY_COUNT = "JMSXDeliveryCount";

    private static void acknowledge(int mode, Message message) throws Exception {
        if (mode == Session.CLIENT_ACKNOWLEDGE || mode == INDIVIDUAL) {
            message.acknowledge();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {Session.AUTO_ACKNOWLEDGE, Session.CLIENT_ACKNOWLEDGE, Session.DUPS_OK_ACKNOWLEDGE, INDIVIDUAL})
    @Spec({"1.0 §2.6.9", "1.0 §2.6.12", "1.0 §3.4.2"})
    void shouldRemoveMessagesConsumedByListener(int mode, InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.open(lab, null);
        Session sending = connection.createSession();
        send(sending, queue, numbers(1, 200));
        Session session = connection.createSession(mode);
        BlockingQueue<String> got = new LinkedBlockingQueue<>();
        BlockingQueue<Exception> failures = new LinkedBlockingQueue<>();
        session.createConsumer(queue).setMessageListener(message -> {
            try {
                got.add(text(message));
                acknowledge(mode, message);
            } catch (Exception e) {
                failures.add(e);
            }
        });
        assertThat(got).as("the connection is not started").isEmpty();
        connection.start();
        InteropFixture.until("all have arrived", () -> got.size() == 200);
        connection.close();
        assertThat(failures).isEmpty();
        assertThat(got).containsExactly(numbers(1, 200));
        assertThat(lab.depth(queue.getQueueName())).isZero();
    }

    @Test
    @Spec("1.0 §3.4.5")
    void shouldRedeliverOnRecover(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
        send(session, queue, numbers(1, 5));
        MessageConsumer consumer = session.createConsumer(queue);
        receive(consumer);
        receive(consumer).acknowledge();
        assertThat(texts(consumer, 2)).containsExactly("3", "4");

        session.recover();

        for (int i = 3; i <= 5; i++) {
            Message message = receive(consumer);
            assertThat(text(message)).isEqualTo(Integer.toString(i));
            assertThat(message.getJMSRedelivered()).isEqualTo(i < 5);
            assertThat(message.getIntProperty(DELIVERY_COUNT)).isEqualTo(i < 5 ? 2 : 1);
            if (i == 5) {
                message.acknowledge();
            }
        }
        connection.close();
        assertThat(lab.depth(queue.getQueueName())).isZero();
    }

    @Test
    @Spec("1.0 §3.4.4")
    void shouldRedeliverWhenListenerThrows(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        send(session, queue, numbers(1, 3));
        BlockingQueue<String> got = new LinkedBlockingQueue<>();
        session.createConsumer(queue).setMessageListener(message -> {
            String text;
            try {
                // The client releases the message, which does not count as a delivery (part 3, §3.4.4).
                text = text(message) + (message.getJMSRedelivered() ? " again" : "");
            } catch (jakarta.jms.JMSException e) {
                text = e.toString();
            }
            got.add(text);
            if (text.equals("2") && got.stream().filter("2"::equals).count() < 3) {
                throw new IllegalStateException("not yet");
            }
        });
        InteropFixture.until("all have arrived", () -> got.size() == 5);
        connection.close();
        assertThat(got).containsExactlyInAnyOrder("1", "2", "2", "2", "3");
        assertThat(lab.depth(queue.getQueueName())).isZero();
    }

    @Test
    @Spec({"1.0 §2.6.12", "1.0 §3.4.2"})
    void shouldKeepMessagesNotIndividuallyAcknowledged(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession(INDIVIDUAL);
        send(session, queue, numbers(1, 6));
        MessageConsumer consumer = session.createConsumer(queue);
        List<Message> messages = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            messages.add(receive(consumer));
        }
        messages.get(3).acknowledge();
        messages.get(1).acknowledge();
        session.close();

        MessageConsumer next = connection.createSession().createConsumer(queue);
        assertThat(texts(next, 4)).containsExactly("1", "3", "5", "6");
        shouldBeEmpty(next);
    }

    @Test
    @Spec("1.0 §2.6.6")
    void shouldAcknowledgeAfterItsConsumerWasClosed(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
        send(session, queue, numbers(1, 4));
        MessageConsumer consumer = session.createConsumer(queue);
        receive(consumer);
        Message second = receive(consumer);
        consumer.close();

        second.acknowledge();

        MessageConsumer next = connection.createSession().createConsumer(queue);
        assertThat(texts(next, 2)).containsExactly("3", "4");
        shouldBeEmpty(next);
    }

    @Test
    @Spec("1.0 §2.6.6")
    void shouldRequeuePrefetchedMessages(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        send(session, queue, numbers(1, 500));
        MessageConsumer consumer = session.createConsumer(queue);
        assertThat(texts(consumer, 3)).containsExactly("1", "2", "3");
        consumer.close();
        consumer = session.createConsumer(queue);
        Message fourth = receive(consumer);
        assertThat(text(fourth)).isEqualTo("4");
        assertThat(fourth.getJMSRedelivered()).isFalse();
        assertThat(texts(consumer, 496)).containsExactly(numbers(5, 500));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    @Spec("1.0 §2.6.7")
    void shouldReceiveWithLittleOrNoPrefetch(int prefetch, InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=" + prefetch);
        Session session = connection.createSession();
        MessageConsumer one = session.createConsumer(queue);
        MessageConsumer two = connection.createSession().createConsumer(queue);
        assertThat(one.receiveNoWait()).isNull();
        shouldBeEmpty(one);
        send(session, queue, numbers(1, 40));
        List<String> got = new ArrayList<>();
        if (prefetch == 0) {
            // A consumer without prefetch receives messages only on request.
            assertThat(text(two.receiveNoWait())).isEqualTo("1");
            for (int i = 2; i <= 40; i++) {
                got.add(text(i % 3 == 0 ? one.receiveNoWait() : receive(i % 2 == 0 ? one : two)));
            }
            assertThat(got).containsExactly(numbers(2, 40));
        } else {
            for (int i = 1; i <= 40; i++) {
                Message message = one.receive(QpidJmsClient.QUIET_MILLIS);
                got.add(text(message == null ? receive(two) : message));
            }
            assertThat(got).containsExactlyInAnyOrder(numbers(1, 40));
        }
        assertThat(one.receiveNoWait()).isNull();
        assertThat(two.receiveNoWait()).isNull();
    }

    @Test
    @Spec("1.0 §2.6.7")
    void shouldDrainWhileOthersHoldTheMessages(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=0");
        Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
        send(session, queue, "m");
        MessageConsumer holding = session.createConsumer(queue);
        receive(holding);
        Session other = connection.createSession();
        MessageConsumer selective = other.createConsumer(queue, "a = 1");
        MessageConsumer any = other.createConsumer(queue);
        for (int i = 0; i < 20; i++) {
            assertThat(selective.receiveNoWait()).isNull();
            assertThat(any.receiveNoWait()).isNull();
        }
        session.close();
        assertThat(text(receive(any))).isEqualTo("m");
    }

    @Test
    @Spec("1.0 §2.6.7")
    void shouldStopAndStart(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab);
        Session session = connection.createSession();
        MessageConsumer consumer = session.createConsumer(queue);
        send(session, queue, numbers(1, 20));
        assertThat(texts(consumer, 5)).containsExactly(numbers(1, 5));
        for (int i = 6; i <= 20; i++) {
            connection.stop();
            assertThat(consumer.receiveNoWait()).isNull();
            connection.start();
            assertThat(text(receive(consumer))).isEqualTo(Integer.toString(i));
        }
    }

    @Test
    @Spec("1.0 §2.6.7")
    void shouldShareAQueueAmongItsConsumers(InteropFixture lab) throws Exception {
        Queue queue = QpidJmsClient.queue(lab);
        Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=5");
        List<BlockingQueue<String>> got = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            BlockingQueue<String> mine = new LinkedBlockingQueue<>();
            got.add(mine);
            connection.createSession().createConsumer(queue).setMessageListener(message -> {
                try {
                    mine.add(text(message));
                } catch (jakarta.jms.JMSException e) {
                    throw new IllegalStateException(e);
                }
            });
        }
        send(connection.createSession(), queue, numbers(1, 400));
        InteropFixture.until("all have arrived", () -> got.stream().mapToInt(BlockingQueue::size).sum() == 400);
        assertThat(got).allSatisfy(mine -> assertThat(mine.size()).isPositive());
        assertThat(got.stream().flatMap(BlockingQueue::stream)).containsExactlyInAnyOrder(numbers(1, 400));
    }
}
