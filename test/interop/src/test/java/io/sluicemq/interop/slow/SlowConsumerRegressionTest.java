package io.sluicemq.interop.slow;

import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Method;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.harness.RawAmqp091Client;
import io.sluicemq.harness.RawAmqp10Client;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.BugReport;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.SenderSettleMode;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;

/** Regression tests for slow consumer detection: false negatives, false positives and logging. */
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("full")
class SlowConsumerRegressionTest {

    private static final Duration PERIOD = Duration.ofMillis(200);

    private SlowConsumerInteropFixture fixture;
    private EmbeddedBroker broker;
    private InteropFixture lab;
    private SentinelSlowConsumers sentinels;

    @BeforeEach
    void start() {
        fixture = SlowConsumerInteropFixture.start(PERIOD);
        broker = fixture.broker();
        lab = fixture.lab();
        sentinels = fixture.sentinels();
    }

    @AfterEach
    void stop() throws Exception {
        fixture.leave();
    }

    private static SlowConsumerOptions rate(SlowConsumerPolicy policy) {
        return SlowConsumerOptions.policy(policy).rate(10).checkPeriod(PERIOD);
    }

    private void rule(AddressOptions setting) {
        fixture.rule(PERIOD, setting);
    }

    // ---- paged queues

    @Test
    @BugReport("ARTEMIS-913")
    void shouldDetectSlowConsumerOfPagedQueue() throws Exception {
        String queue = lab.queue();
        AddressOptions paged = AddressOptions.match(queue).maxSizeBytes(1 << 20).fullPolicy(AddressFullPolicy.PAGE);
        rule(paged.slowConsumer(rate(SlowConsumerPolicy.NOTIFY)));
        byte[] body = new byte[100_000];
        Channel publisher = lab.connect().createChannel();
        publisher.confirmSelect();
        for (int i = 0; i < 1_000; i++) {
            publisher.basicPublish("", queue, null, body);
        }
        publisher.waitForConfirmsOrDie(TestDeadline.MILLIS);
        Channel channel = lab.connect().createChannel();
        channel.basicQos(10);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        mailbox.next(10);
        sentinels.awaitChecks();
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS)).as("detected within three checks").isEqualTo(1);
        assertThat(channel.isOpen()).isTrue();

        AmqpCloseReason.of(channel, () -> rule(paged.slowConsumer(rate(SlowConsumerPolicy.DELETE))))
                .shouldBe(AmqpCloseReason.channel(506, "Consuming too slow.", "0.0"));
        InteropFixture.until("all messages are enqueued", () -> lab.depth(queue) == 1_000);
    }

    // ---- consumers without acknowledgements

    /** Reads a delivery of one body frame. */
    private static void readDelivery(RawAmqp091Client client) throws Exception {
        client.expect(1, AMQP.Basic.Deliver.class);
        client.readContent();
        client.readContent();
    }

    @Test
    @BugReport("ARTEMIS-767")
    void shouldDetectNoAckConsumerOnlyWhenSocketIsFull() throws Exception {
        String queue = lab.queue();
        rule(AddressOptions.match(queue).slowConsumer(rate(SlowConsumerPolicy.DELETE)));
        RawAmqp091Client client = lab.closing(RawAmqp091Client.dial(broker, 32 << 10));
        client.authenticate(broker);
        client.tuneAndOpen(broker, 0, 128 << 10, 0);
        client.openChannel(1);
        client.send(1, new AMQP.Basic.Consume.Builder().queue(queue).noAck(true).build());
        client.expect(1, AMQP.Basic.ConsumeOk.class);

        for (int i = 0; i < 3; i++) {
            Channel marker = sentinels.begin();
            do {
                lab.send(queue, InteropFixture.numbers(1, 20));
                for (int j = 0; j < 20; j++) {
                    readDelivery(client);
                }
            } while (marker.isOpen());
        }
        assertReaches(() -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND), sentinels.cut());

        sendLarge(queue, 300);
        InteropFixture.until("the consumer is disconnected",
                () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) == sentinels.cut() + 1);
        Method close = client.skipTo(1, AMQP.Channel.Close.class);
        assertThat(((AMQP.Channel.Close) close).getReplyCode()).isEqualTo(506);
        assertThat(((AMQP.Channel.Close) close).getReplyText()).isEqualTo("Consuming too slow.");
    }

    /** Sends more than the socket buffers hold. */
    private void sendLarge(String queue, int count) throws Exception {
        Channel publisher = lab.connect().createChannel();
        publisher.confirmSelect();
        for (int i = 0; i < count; i++) {
            publisher.basicPublish("", queue, null, new byte[100_000]);
        }
        publisher.waitForConfirmsOrDie(TestDeadline.MILLIS);
    }

    @Test
    @BugReport("ARTEMIS-767")
    void shouldDetectPresettledReceiverOnlyWhenSocketIsFull() throws Exception {
        String queue = lab.queue();
        rule(AddressOptions.match(queue).slowConsumer(rate(SlowConsumerPolicy.DELETE)));
        RawAmqp10Client peer = lab.closing(RawAmqp10Client.open(broker.port(), 32 << 10));
        peer.send(
                Amqp10TestFrames.frame(0,
                        RawAmqp10Client.receiver(0, queue).setSenderSettleMode(SenderSettleMode.SETTLED)),
                Amqp10TestFrames.frame(0, RawAmqp10Client.credit(0, 1_000_000)));
        peer.skipTo(Attach.class);

        for (int i = 0; i < 3; i++) {
            Channel marker = sentinels.begin();
            do {
                lab.send(queue, InteropFixture.numbers(1, 20));
                for (int j = 0; j < 20; j++) {
                    peer.skipTo(Transfer.class);
                }
            } while (marker.isOpen());
        }
        assertReaches(() -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND), sentinels.cut());

        sendLarge(queue, 300);
        InteropFixture.until("the consumer is disconnected",
                () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) == sentinels.cut() + 1);
        Detach detach = peer.skipTo(Detach.class);
        assertThat(detach.getClosed()).isTrue();
        assertThat(detach.getError().getCondition()).hasToString("amqp:resource-limit-exceeded");
        assertThat(detach.getError().getDescription()).isEqualTo("Consuming too slow.");
    }

    // ---- events

    private static long lines(LogCapture log, String queue, String words) {
        return log.messages(Level.INFO).stream().filter(each -> each.contains(queue) && each.contains(words)).count();
    }

    @Test
    @BugReport({"AMQ-9153", "AMQ-7077"})
    void shouldLogStartAndEndOfEachIncidentOnce() throws Exception {
        String queue = lab.queue();
        rule(AddressOptions.match(queue).slowConsumer(
                SlowConsumerOptions.policy(SlowConsumerPolicy.NOTIFY).messageCount(10).checkPeriod(PERIOD)));
        try (LogCapture log = new LogCapture()) {
            lab.sendNumbers(queue, 1, 20);
            Connection connection = lab.connect();
            Channel channel = connection.createChannel();
            channel.basicQos(5);
            DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false, Map.of());
            mailbox.next(5);
            InteropFixture.until("the slow consumer is reported",
                    () -> lines(log, queue, "Slow consumer detected") > 0);
            sentinels.awaitChecks();
            assertThat(lines(log, queue, "Slow consumer detected")).as("once per episode").isEqualTo(1);
            String line =
                    log.messages(Level.WARN).stream().filter(each -> each.contains(queue)).findFirst().orElseThrow();
            int port = ((com.rabbitmq.client.impl.AMQConnection) connection).getLocalPort();
            assertThat(line).startsWith("Slow consumer detected: consumer '" + mailbox.tag() + "' of queue '" + queue
                    + "' in vhost '/' on connection ")
                    .contains("127.0.0.1:" + port + " -> ").contains("message-count 20 > 10").contains(" ms: ");

            lab.dropSocket(connection);
            InteropFixture.until("the recovery is logged", () -> lines(log, queue, "Slow consumer cleared") == 1);
            assertThat(lines(log, queue, "the consumer or queue was removed")).isEqualTo(1);
            Channel next = lab.connect().createChannel();
            next.basicQos(50);
            List<Delivery> all = InteropFixture.consume(next, queue, false).next(20);
            next.basicAck(all.getLast().getEnvelope().getDeliveryTag(), true);
            sentinels.awaitChecks();
            assertThat(lines(log, queue, "Slow consumer detected")).as("no new slow consumer").isEqualTo(1);
            next.exchangeDeclarePassive("amq.direct");
        }
    }

    /** A slow consumer leaves just before its disconnection and is replaced by one with the same name. */
    @Test
    @BugReport({"AMQ-9153", "AMQ-7077"})
    void shouldNotAffectReplacementConsumer() throws Exception {
        String queue = lab.queue();
        rule(AddressOptions.match(queue).slowConsumer(
                SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE).messageCount(10).checkPeriod(PERIOD)));
        for (int i = 0; i < 2; i++) {
            lab.sendNumbers(queue, 1, 20);
            Connection first = lab.connect();
            Channel channel = first.createChannel();
            channel.basicQos(5);
            DeliveryRecorder mailbox = new DeliveryRecorder(channel);
            channel.basicConsume(queue, false, "the same tag", mailbox);
            mailbox.next(5);
            long found = broker.counters().get(Counter.SLOW_CONSUMERS_FOUND);
            InteropFixture.until("the consumer is detected as slow",
                    () -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND) > found);
            lab.dropSocket(first);

            Channel next = lab.connect().createChannel();
            next.basicQos(50);
            DeliveryRecorder successor = new DeliveryRecorder(next);
            next.basicConsume(queue, false, "the same tag", successor);
            List<Delivery> all = successor.next(20);
            next.basicAck(all.getLast().getEnvelope().getDeliveryTag(), true);
            sentinels.awaitChecks();
            next.exchangeDeclarePassive("amq.direct");
            assertThat(lab.depth(queue)).isZero();
            next.close();
        }
    }
}
