package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Delivery;
import io.sluicemq.broker.engine.BrokerCounters;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.campaign.EmbeddedBroker;
import io.sluicemq.hostile.Amqp10Peer;
import io.sluicemq.interop.amqp10.JmsClient;
import io.sluicemq.interop.lab.Lab;
import io.sluicemq.interop.lab.Mailbox;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.protocol.amqp10.codec.Frames;
import io.sluicemq.server.AddressSetting;
import io.sluicemq.server.ConsumerSetting;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The flow policy withholds credit from AMQP 1.0 producers until the slow consumer catches up. */
@Execution(ExecutionMode.CONCURRENT)
@Timeout(60)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs a broker that is set up for it")
class FlowHoldsTest {

    private static final int THRESHOLD = 10;
    private static final int PREFETCH = 5;
    private static final Duration PERIOD = Duration.ofMillis(100);

    private SlowLab slowLab;
    private EmbeddedBroker broker;
    private Lab lab;

    @BeforeEach
    void start() {
        slowLab = SlowLab.start(builder -> builder.addressSettings(AddressSetting.match("slow.#")
                .consumer(ConsumerSetting.policy(ConsumerPolicy.FLOW).messageCount(THRESHOLD).checkPeriod(PERIOD))));
        broker = slowLab.broker();
        lab = slowLab.lab();
    }

    @AfterEach
    void stop() throws Exception {
        slowLab.leave();
    }

    private String slowQueue() throws Exception {
        String queue = lab.forget("slow." + lab.name("q"));
        lab.channel().queueDeclare(queue, true, false, false, null);
        return queue;
    }

    /** Starts a consumer that never acknowledges, and waits until it is detected as slow. */
    private Mailbox holder(Channel channel, String queue) throws Exception {
        channel.basicQos(PREFETCH);
        Mailbox mailbox = Lab.consume(channel, queue, false);
        Lab.until("the consumer is detected as slow", () -> broker.counters().slowConsumers() == 1);
        return mailbox;
    }

    private static void take(Channel channel, Mailbox mailbox, int count) throws Exception {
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
        return Frames.frame(0, Amqp10Peer.transfer(0, id), Frames.encode(new Data(Long.toString(id).getBytes())));
    }

    /** Reads up to a flow frame and returns its credit. */
    private static long awaitCredit(Amqp10Peer peer, boolean some) throws Exception {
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
        Amqp10Peer peer = lab.closing(Amqp10Peer.open(broker.port(), 0));
        peer.send(Frames.frame(0, Amqp10Peer.sender(0, queue)));
        peer.skipTo(Attach.class);
        assertThat(awaitCredit(peer, true)).isGreaterThan(2 * THRESHOLD);
        Channel publisher = lab.connect().createChannel();
        publisher.confirmSelect();
        lab.sendNumbers(queue, 1, 2 * THRESHOLD);
        Channel channel = lab.connect().createChannel();
        Mailbox mailbox = holder(channel, queue);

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
        publisher.waitForConfirmsOrDie(10_000);
        peer.send(message(THRESHOLD)); // credit has been restored
        assertThat(peer.skipTo(Disposition.class).getState()).isInstanceOf(Accepted.class);
        take(channel, mailbox, 1);
        Lab.until("all messages are acknowledged", () -> stored() == 0);
    }

    @Test
    @Spec("1.0 §2.6.7")
    void shouldBlockQpidJmsProducer() throws Exception {
        String queue = slowQueue();
        Session session = JmsClient.connect(lab).createSession();
        MessageProducer producer = session.createProducer(new JmsQueue(queue));
        for (int i = 0; i < 2 * THRESHOLD; i++) {
            producer.send(session.createTextMessage("before"));
        }
        Channel channel = lab.connect().createChannel();
        Mailbox mailbox = holder(channel, queue);
        CompletableFuture<Void> sending = CompletableFuture.runAsync(() -> {
            try {
                for (int i = 0; i < THRESHOLD; i++) {
                    producer.send(session.createTextMessage("held"));
                }
            } catch (jakarta.jms.JMSException e) {
                throw new IllegalStateException(e);
            }
        });
        Lab.until("a producer is blocked", () -> !broker.address(queue).waiting().isEmpty());
        assertThat(stored()).isEqualTo(2 * THRESHOLD);
        assertThat(sending).isNotDone();

        take(channel, mailbox, 2 * THRESHOLD);
        take(channel, mailbox, THRESHOLD);
        sending.get(10, TimeUnit.SECONDS);
        Lab.until("all messages are acknowledged", () -> stored() == 0);
    }
}
