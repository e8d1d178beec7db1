package io.sluicemq.interop.slow;

import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.Envelope;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.AmqpCloseReason;
import io.sluicemq.interop.lab.DeliveryRecorder;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.SlowConsumerOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Slow consumer detection at threshold boundaries, after recovery, and among a thousand subscribers. */
@Execution(ExecutionMode.CONCURRENT)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("full")
class SlowConsumerThresholdTest {

    private static final int THRESHOLD = 10;
    private static final int PREFETCH = 5;
    private static final Duration PERIOD = Duration.ofMillis(100);
    private static final AmqpCloseReason TOO_SLOW = AmqpCloseReason.channel(506, "Consuming too slow.", "0.0");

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

    private static SlowConsumerOptions setting() {
        return SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE).checkPeriod(PERIOD);
    }

    /** Replaces all rules except the sentinels'. */
    private void rule(String queue, SlowConsumerOptions setting) {
        fixture.rule(PERIOD, AddressOptions.match(queue).slowConsumer(setting));
    }

    /** Starts a consumer that fills its prefetch and never acknowledges. */
    private Channel stalledConsumer(String queue) throws Exception {
        Channel channel = lab.connect().createChannel();
        channel.basicQos(PREFETCH);
        InteropFixture.consume(channel, queue, false).next(PREFETCH);
        return channel;
    }

    private void shouldDisconnectOnlyAboveThreshold(String queue) throws Exception {
        Channel channel = stalledConsumer(queue);
        sentinels.awaitChecks();
        assertThat(channel.isOpen()).as("exactly at the threshold").isTrue();
        assertReaches(() -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND), sentinels.cut());

        AmqpCloseReason.of(channel, () -> lab.send(queue, "0")).shouldBe(TOO_SLOW);
        InteropFixture.until("its deliveries are requeued", () -> lab.depth(queue) == THRESHOLD + 1);
    }

    @Test
    void shouldDisconnectOnlyAboveMessageCount() throws Exception {
        String queue = lab.queue();
        rule(queue, setting().messageCount(THRESHOLD));
        lab.sendNumbers(queue, 0, THRESHOLD - 1);
        shouldDisconnectOnlyAboveThreshold(queue);
    }

    @Test
    void shouldDisconnectOnlyAboveDepth() throws Exception {
        String queue = lab.queue();
        lab.sendNumbers(queue, 0, THRESHOLD - 1);
        rule(queue, setting().depth(broker.address(queue).usedBytes()));
        shouldDisconnectOnlyAboveThreshold(queue);
    }

    /** The threshold applies to the oldest message. The broker's unit test checks the latest time on a virtual clock. */
    @Test
    void shouldDisconnectOnlyAboveMessageAge() throws Exception {
        String queue = lab.queue();
        Duration age = Duration.ofSeconds(1);
        rule(queue, setting().messageAge(age));
        long start = System.nanoTime();
        lab.sendNumbers(queue, 0, THRESHOLD);
        Channel channel = lab.connect().createChannel();
        channel.basicQos(PREFETCH);
        AmqpCloseReason.of(channel, () -> InteropFixture.consume(channel, queue, false)).shouldBe(TOO_SLOW);
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThanOrEqualTo(age);
    }

    @Test
    void shouldDisconnectBelowMinimumRate() throws Exception {
        String queue = lab.queue();
        rule(queue, setting().rate(10));
        lab.sendNumbers(queue, 1, PREFETCH);
        Channel channel = lab.connect().createChannel();
        channel.basicQos(PREFETCH);
        AmqpCloseReason.of(channel, () -> InteropFixture.consume(channel, queue, false)).shouldBe(TOO_SLOW);
        InteropFixture.until("its deliveries are requeued", () -> lab.depth(queue) == PREFETCH);
    }

    @Test
    void shouldNeverDisconnectIdleConsumer() throws Exception {
        String queue = lab.queue();
        rule(queue, setting().rate(1_000_000).messageAge(PERIOD));
        Channel channel = lab.connect().createChannel();
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, true);
        lab.send(queue, "m");
        mailbox.next();
        sentinels.awaitChecks();
        channel.exchangeDeclarePassive("amq.direct");
    }

    /** The backlog is usually twice the threshold, but reaches zero in every period. */
    @Test
    void shouldNotDisconnectConsumerThatRecovers() throws Exception {
        String queue = lab.queue();
        rule(queue, setting().messageCount(THRESHOLD).checkPeriod(Duration.ofMillis(500)));
        Channel channel = lab.connect().createChannel();
        channel.basicQos(3 * THRESHOLD);
        DeliveryRecorder mailbox = InteropFixture.consume(channel, queue, false);
        int rounds = 0;
        for (int marker = 0; marker < 6; marker++) {
            Channel slow = sentinels.begin();
            do {
                lab.sendNumbers(queue, 1, 2 * THRESHOLD);
                List<Delivery> all = mailbox.next(2 * THRESHOLD);
                channel.basicAck(all.getLast().getEnvelope().getDeliveryTag(), true);
                rounds++;
            } while (slow.isOpen());
        }
        channel.exchangeDeclarePassive("amq.direct");
        assertThat(rounds).isGreaterThan(1);
        assertReaches(() -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED), sentinels.cut());
    }

    // ---- many

    /** A subscriber that acknowledges every message or, if slow, none. */
    private static final class CountingSubscriber extends DefaultConsumer {
        private final boolean slow;
        private final AtomicInteger got = new AtomicInteger();
        private volatile boolean disordered;

        CountingSubscriber(Channel channel, boolean slow) {
            super(channel);
            this.slow = slow;
        }

        @Override
        public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] body)
                throws IOException {
            if (Integer.parseInt(new String(body, java.nio.charset.StandardCharsets.US_ASCII)) != got.get()) {
                disordered = true;
            }
            got.incrementAndGet();
            if (!slow) {
                getChannel().basicAck(envelope.getDeliveryTag(), false);
            }
        }
    }

    @Test
    @Tag("extended")
    void shouldDisconnectExactlyTenSlowSubscribersOfAThousand() throws Exception {
        fixture.leave();
        fixture = SlowConsumerInteropFixture.start(builder -> builder.topic("stocks.us.*",
                setting().messageCount(THRESHOLD).checkPeriod(Duration.ofMillis(200))));
        broker = fixture.broker();
        lab = fixture.lab();
        List<CountingSubscriber> all = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            Connection connection = lab.connect();
            for (int j = 0; j < 100; j++) {
                Channel channel = connection.createChannel();
                String queue = channel.queueDeclare("", false, true, true, Map.of()).getQueue();
                channel.queueBind(queue, "amq.topic", "stocks.us.acme");
                channel.basicQos(PREFETCH);
                CountingSubscriber one = new CountingSubscriber(channel, j == 37);
                channel.basicConsume(queue, false, one);
                all.add(one);
            }
        }
        List<CountingSubscriber> fast = all.stream().filter(each -> !each.slow).toList();
        int published = 0;
        for (; published < 30 || broker.counters().get(Counter.CONSUMERS_DISCONNECTED) < 10; published++) {
            lab.publish("amq.topic", "stocks.us.acme", Integer.toString(published));
            int expected = published + 1;
            InteropFixture.until("all fast ones have got message " + published,
                    () -> fast.stream().allMatch(each -> each.got.get() == expected));
        }
        InteropFixture.until("the slow consumers are notified",
                () -> all.stream().noneMatch(each -> each.slow && each.getChannel().isOpen()));

        assertReaches(() -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED), 10);
        assertReaches(() -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND), 10);
        assertReaches(() -> broker.counters().queues(), 990);
        assertThat(fast).hasSize(990).allMatch(each -> each.getChannel().isOpen() && !each.disordered);
        assertThat(all).filteredOn(each -> each.slow).hasSize(10)
                .allMatch(each -> each.got.get() == PREFETCH)
                .allMatch(each -> each.getChannel().getCloseReason().getMessage().contains("reply-code=506"));
    }
}
