package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.amqp10.QpidJmsClient;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.ResourceAllocationException;
import jakarta.jms.Session;
import jakarta.jms.TransactionRolledBackException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.provider.exceptions.ProviderResourceAllocationException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Disconnecting a slow consumer must leave the rest of its connection working. */
@Execution(ExecutionMode.CONCURRENT)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("full")
class SlowConsumerDisconnectScopeTest {

    private SlowConsumerInteropFixture fixture;
    private EmbeddedBroker broker;
    private InteropFixture lab;

    private static SlowConsumerOptions setting(DisconnectScope scope) {
        return SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE).messageCount(10)
                .checkPeriod(Duration.ofMillis(100))
                .disconnectScope(scope);
    }

    @BeforeEach
    void start() {
        fixture = SlowConsumerInteropFixture.start(builder -> builder.addressSettings(
                AddressOptions.match("channel.#").slowConsumer(setting(DisconnectScope.CHANNEL)),
                AddressOptions.match("consumer.#").slowConsumer(setting(DisconnectScope.CONSUMER))));
        broker = fixture.broker();
        lab = fixture.lab();
    }

    @AfterEach
    void stop() throws Exception {
        fixture.leave();
    }

    /** Creates a queue that matches the rule and exceeds its threshold. */
    private String slowQueue(String rule) throws Exception {
        String queue = emptyQueue(rule);
        lab.sendNumbers(queue, 1, 20);
        return queue;
    }

    private String emptyQueue(String rule) throws Exception {
        String queue = lab.deleteAfterTest(rule + "." + lab.name("q"));
        lab.channel().queueDeclare(queue, true, false, false, null);
        return queue;
    }

    @Test
    @Spec("0-9-1 channel.close 506")
    void shouldLeaveOtherChannelsOfTheConnectionAlone() throws Exception {
        Connection connection = lab.connect();
        String other = lab.queue();
        Channel going = connection.createChannel();
        DeliveryRecorder mailbox = InteropFixture.consume(going, other, false);
        Channel scope = connection.createChannel();
        scope.basicQos(5);
        String slow = slowQueue("channel");

        AmqpCloseReason.of(scope, () -> InteropFixture.consume(scope, slow, false))
                .shouldBe(AmqpCloseReason.channel(506, "Consuming too slow.", "0.0"));

        lab.send(other, "m");
        going.basicAck(mailbox.next().getEnvelope().getDeliveryTag(), false);
        going.exchangeDeclarePassive("amq.direct");
        InteropFixture.until("its deliveries are requeued", () -> lab.depth(slow) == 20);
    }

    @Test
    @Spec("RabbitMQ consumer_cancel_notify")
    void shouldLeaveOtherConsumersOfTheChannelAlone() throws Exception {
        Channel channel = lab.connect().createChannel();
        channel.basicQos(5);
        String other = lab.queue();
        DeliveryRecorder going = InteropFixture.consume(channel, other, false);
        lab.send(other, "before");
        long tag = going.next().getEnvelope().getDeliveryTag();
        String slow = slowQueue("consumer");
        DeliveryRecorder mailbox = InteropFixture.consume(channel, slow, false);
        mailbox.next(5);

        mailbox.shouldBeCancelled();

        channel.basicAck(tag, false);
        lab.send(other, "after");
        channel.basicAck(going.next().getEnvelope().getDeliveryTag(), false);
        channel.exchangeDeclarePassive("amq.direct");
        InteropFixture.until("its deliveries are requeued", () -> lab.depth(slow) == 20);
        assertThat(lab.depth(other)).isZero();
    }

    /** Without a message listener, only the next call reports the error. */
    @Test
    @Spec("1.0 §2.6.4")
    void shouldFailNextJmsReceiveAndKeepSession() throws Exception {
        String slow = slowQueue("channel");
        String other = lab.queue();
        jakarta.jms.Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=5");
        BlockingQueue<JMSException> problems = QpidJmsClient.problems(connection);
        Session session = connection.createSession(Session.CLIENT_ACKNOWLEDGE);
        MessageConsumer going = session.createConsumer(new JmsQueue(other));
        MessageConsumer consumer = session.createConsumer(new JmsQueue(slow));
        InteropFixture.until("the consumer is disconnected",
                () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) == 1);

        InteropFixture.until("the client is notified", () -> {
            try {
                consumer.getMessageSelector();
                return false;
            } catch (jakarta.jms.IllegalStateException e) {
                return true;
            }
        });
        assertThatThrownBy(() -> consumer.receive(ShortWait.millis(1))).isInstanceOfAny(
                ResourceAllocationException.class, jakarta.jms.IllegalStateException.class)
                .hasStackTraceContaining("Consuming too slow.");
        assertThat(problems).isEmpty();
        lab.send(other, "m");
        assertThat(going.receive(TestDeadline.MILLIS)).isNotNull();
        InteropFixture.until("its deliveries are requeued", () -> lab.depth(slow) == 20);
    }

    // ---- transactions

    /** A synchronous consumer sees only the failed commit and its cause. */
    @Test
    @Spec({"1.0 §4.3", "1.0 §2.6.4"})
    void shouldFailCommitOfJmsReceiver() throws Exception {
        String slow = emptyQueue("channel");
        jakarta.jms.Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=5");
        BlockingQueue<Throwable> closed = ConsumerCloseRecorder.of(connection);
        Session session = connection.createSession(Session.SESSION_TRANSACTED);
        MessageConsumer consumer = session.createConsumer(new JmsQueue(slow));
        lab.sendNumbers(slow, 1, 3);
        for (int i = 1; i <= 3; i++) {
            assertThat(text(consumer.receive(TestDeadline.MILLIS))).isEqualTo(Integer.toString(i));
        }
        lab.sendNumbers(slow, 4, 20);
        shouldUndoAllOf(session, slow, closed);
    }

    @Test
    @Spec({"1.0 §4.3", "1.0 §2.6.4"})
    void shouldFailCommitOfJmsListener() throws Exception {
        String slow = emptyQueue("channel");
        CountDownLatch go = new CountDownLatch(1);
        lab.closing(go::countDown); // before the connection, whose close waits for the listener
        jakarta.jms.Connection connection = QpidJmsClient.connect(lab, "jms.prefetchPolicy.all=5");
        BlockingQueue<JMSException> problems = QpidJmsClient.problems(connection);
        BlockingQueue<String> taken = new LinkedBlockingQueue<>();
        Session session = connection.createSession(Session.SESSION_TRANSACTED);
        session.createConsumer(new JmsQueue(slow)).setMessageListener(message -> {
            taken.add(text(message));
            try {
                go.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
        lab.sendNumbers(slow, 1, 1);
        assertThat(taken.poll(TestDeadline.SECONDS, TimeUnit.SECONDS)).isEqualTo("1");
        lab.sendNumbers(slow, 2, 20);
        InteropFixture.until("the consumer is disconnected",
                () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) == 1);
        go.countDown();
        shouldUndoAllOf(session, slow, problems);
    }

    /** Checks that receives and sends are undone, and that other consumers get the messages before the commit. */
    private void shouldUndoAllOf(Session session, String slow, BlockingQueue<? extends Throwable> reported)
            throws Exception {
        InteropFixture.until("all messages are requeued", () -> lab.depth(slow) == 20);
        assertThat(lab.drain(slow)).containsExactly(InteropFixture.numbers(1, 20));
        assertThat(reported.poll(TestDeadline.SECONDS, TimeUnit.SECONDS))
                .isInstanceOfAny(ResourceAllocationException.class, ProviderResourceAllocationException.class)
                .hasMessageStartingWith("Consuming too slow.");
        String other = lab.queue();
        MessageProducer producer = session.createProducer(new JmsQueue(other));
        producer.send(session.createTextMessage("never seen"));

        assertThatThrownBy(session::commit).isInstanceOf(TransactionRolledBackException.class)
                .hasMessageStartingWith("Consuming too slow.").hasMessageContaining("amqp:resource-limit-exceeded");

        assertThat(lab.depth(other)).isZero();
        assertThat(lab.depth(slow)).isZero();
        producer.send(session.createTextMessage("the next transaction's"));
        session.commit();
        assertThat(lab.drain(other)).containsExactly("the next transaction's");
        assertThat(reported).isEmpty();
    }

    private static String text(Message message) {
        try {
            return new String(message.getBody(byte[].class), StandardCharsets.US_ASCII);
        } catch (JMSException e) {
            throw new IllegalStateException(e);
        }
    }
}
