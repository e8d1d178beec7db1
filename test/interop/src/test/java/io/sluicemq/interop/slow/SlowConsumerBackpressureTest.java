package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.RawAmqp10Client;
import io.sluicemq.interop.amqp10.QpidJmsClient;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The flow policy withholds credit from AMQP 1.0 producers until the slow consumer catches up. */
@Execution(ExecutionMode.CONCURRENT)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("full")
class SlowConsumerBackpressureTest {

    private static final int THRESHOLD = 10;
    private static final int PREFETCH = 5;
    private static final Duration PERIOD = Duration.ofMillis(100);

    private SlowConsumerInteropFixture fixture;
    private EmbeddedBroker broker;
    private InteropFixture lab;

    @BeforeEach
    void start() {
        fixture = SlowConsumerInteropFixture.start(builder -> builder.addressSettings(AddressOptions.match("slow.#")
                .slowConsumer(SlowConsumerOptions.policy(SlowConsumerPolicy.FLOW).messageCount(THRESHOLD)
                        .checkPeriod(PERIOD))));
        broker = fixture.broker();
        lab = fixture.lab();
    }

    @AfterEach
    void stop() throws Exception {
        fixture.leave();
    }

    private String slowQueue() throws Exception {
        String queue = lab.deleteAfterTest("slow." + lab.name("q"));
        lab.channel().queueDeclare(queue, true, false, false, null);
        return queue;
    }

    /** Starts a consumer that never acknowledges, and waits until it is detected as slow. */
    private DeliveryRecorder stalledConsumer(Channel channel, String queue) throws Exception {
        channel.basicQos(PREFETCH);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        InteropFixture.until("the consumer is detected as slow",
                () -> broker.counters().get(Counter.SLOW_CONSUMERS) == 1);
        return mailbox;
    }

    private static void take(Channel channel, DeliveryRecorder mailbox, int count) throws Exception {
        for (int left = count; left > 0; left -= PREFETCH) {
            List<Delivery> next = mailbox.next(Math.min(left, PREFETCH));
            channel.basicAck(next.getLast().getEnvelope().getDeliveryTag(), true);
        }
    }

    private long stored() {
        BrokerCounters now = broker.counters();
        return now.readyMessages() + now.unsettledMessages();
    }

    private static byte[] message(long id) {
        return Amqp10TestFrames.frame(0, RawAmqp10Client.transfer(0, id),
                Amqp10TestFrames.encode(new Data(Long.toString(id).getBytes())));
    }

    /** Reads up to a flow frame and returns its credit. */
    private static long awaitCredit(RawAmqp10Client peer, boolean some) throws Exception {
        Flow flow;
        do {
            flow = peer.skipTo(Flow.class);
        } while (!flow.hasLinkCredit() || flow.getLinkCredit() > 0 != some);
        return flow.getLinkCredit();
    }

    /** Messages that cross the credit revocation are parked, not enqueued. */
    @Test
    @Spec({"1.0 §2.6.7", "RabbitMQ publisher confirms"})
    void shouldRevokeCreditAndParkMessagesInFlight() throws Exception {
        String queue = slowQueue();
        RawAmqp10Client peer = lab.closing(RawAmqp10Client.open(broker.port(), 0));
        peer.send(Amqp10TestFrames.frame(0, RawAmqp10Client.sender(0, queue)));
        peer.skipTo(Attach.class);
        assertThat(awaitCredit(peer, true)).isGreaterThan(2 * THRESHOLD);
        Channel publisher = lab.connect().createChannel();
        publisher.confirmSelect();
        lab.sendNumbers(queue, 1, 2 * THRESHOLD);
        Channel channel = lab.connect().createChannel();
        DeliveryRecorder mailbox = stalledConsumer(channel, queue);

        for (long id = 0; id < THRESHOLD; id++) {
            peer.send(message(id)); // the peer has not yet read the revocation
        }
        publisher.basicPublish("", queue, null, "held".getBytes());
        assertThat(awaitCredit(peer, false)).isZero();
        lab.awaitParked(THRESHOLD + 1);
        assertThat(stored()).as("the backlog at detection").isEqualTo(2 * THRESHOLD);

        take(channel, mailbox, 2 * THRESHOLD);
        take(channel, mailbox, THRESHOLD + 1);

        int accepted = 0;
        while (accepted < THRESHOLD) {
            Disposition outcome = peer.skipTo(Disposition.class);
            assertThat(outcome.getState()).isInstanceOf(Accepted.class);
            accepted += (int) ((outcome.hasLast() ? outcome.getLast() : outcome.getFirst()) - outcome.getFirst() + 1);
        }
        publisher.waitForConfirmsOrDie(TestDeadline.MILLIS);
        peer.send(message(THRESHOLD)); // credit has been restored
        assertThat(peer.skipTo(Disposition.class).getState()).isInstanceOf(Accepted.class);
        take(channel, mailbox, 1);
        InteropFixture.until("all messages are acknowledged", () -> stored() == 0);
    }

    @Test
    @Spec("1.0 §2.6.7")
    void shouldBlockQpidJmsProducer() throws Exception {
        String queue = slowQueue();
        Session session = QpidJmsClient.connect(lab).createSession();
        MessageProducer producer = session.createProducer(new JmsQueue(queue));
        for (int i = 0; i < 2 * THRESHOLD; i++) {
            producer.send(session.createTextMessage("before"));
        }
        Channel channel = lab.connect().createChannel();
        DeliveryRecorder mailbox = stalledConsumer(channel, queue);
        CompletableFuture<Void> sending = CompletableFuture.runAsync(() -> {
            try {
                for (int i = 0; i < THRESHOLD; i++) {
                    producer.send(session.createTextMessage("held"));
                }
            } catch (jakarta.jms.JMSException e) {
                throw new IllegalStateException(e);
            }
        });
        InteropFixture.until("a producer is blocked", () -> !broker.address(queue).blockedProducers().isEmpty());
        assertThat(stored()).isEqualTo(2 * THRESHOLD);
        assertThat(sending).isNotDone();

        take(channel, mailbox, 2 * THRESHOLD);
        take(channel, mailbox, THRESHOLD);
        sending.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        InteropFixture.until("all messages are acknowledged", () -> stored() == 0);
    }
}
