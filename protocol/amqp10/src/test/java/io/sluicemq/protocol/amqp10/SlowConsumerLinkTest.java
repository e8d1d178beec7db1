package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.SlowConsumerTopicRules.TopicRule;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Test;

/** A slow receiver's link is detached without affecting its session (1.0 §2.6.5, §2.8.15). */
class SlowConsumerLinkTest {

    private static final long PERIOD = TimeUnit.SECONDS.toNanos(1);

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture(new AddressSettings(
            List.of(AddressRule.of("q").withSlowConsumer(rule())),
            new SlowConsumerTopicRules(List.of(new TopicRule("stocks.#", rule())))));
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab);

    private static SlowConsumerSettings rule() {
        return new SlowConsumerSettings(
                SlowConsumerSettings.NONE, 3, SlowConsumerSettings.NONE, SlowConsumerSettings.NONE, PERIOD,
                SlowConsumerPolicy.DELETE, false,
                DisconnectScope.CHANNEL);
    }

    private void publish(String address, int count) {
        Amqp10TestPeer sender = Amqp10TestPeer.connected(lab, 1);
        sender.attachSender(0, address);
        for (int i = 0; i < count; i++) {
            sender.send(Amqp10TestPeer.inFrames(0, i, Amqp10TestPeer.message("m" + i), 60_000));
        }
        sender.dropConnection();
    }

    private void periods(int count) {
        lab.loops.advance(count * PERIOD);
    }

    @Test
    void shouldDetachSlowLinkAndRequeue() {
        publish("q", 4);
        peer.attachReceiver(0, "q");
        peer.attachReceiver(1, "other");
        peer.send(Amqp10TestPeer.credit(0, 0, 2));
        peer.receive(0, 0);
        peer.receive(0, 1);
        periods(3);
        assertThat(peer.expectDetach(AmqpError.RESOURCE_LIMIT_EXCEEDED).getDescription())
                .isEqualTo("Consuming too slow.");
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expectNothing();
        assertThat(lab.counters().readyMessages()).isEqualTo(4);
        assertThat(lab.counters().unsettledMessages()).isZero();
        assertThat(lab.counters().get(Counter.CONSUMERS_DISCONNECTED)).isEqualTo(1);

        peer.attachReceiver(2, "q");
        peer.send(Amqp10TestPeer.credit(2, 0, 1));
        assertThat(peer.expect(Transfer.class).getDeliveryId()).as("the session's third delivery").isEqualTo(2);
    }

    @Test
    void shouldNotDetachPeersWithoutCredit() {
        publish("q", 10);
        peer.attachReceiver(0, "q");
        periods(5);
        peer.expectNothing();
        peer.send(Amqp10TestPeer.credit(0, 0, 1));
        peer.receive(0, 0);
        peer.send(Amqp10TestPeer.credit(0, 1, 0));
        periods(5);
        peer.expectNothing();
        assertThat(lab.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();
    }

    @Test
    void shouldDeletePrivateSubscriptionAndReleaseMessages() {
        peer.attachReceiver(0, "topic://stocks.us");
        peer.send(Amqp10TestPeer.credit(0, 0, 1));
        publish("topic://stocks.us", 5);
        peer.receive(0, 0);
        periods(3);
        peer.expectDetach(AmqpError.RESOURCE_LIMIT_EXCEEDED);
        assertThat(lab.counters().queues()).isZero();
        assertThat(lab.counters().messageBytes()).isZero();
    }
}
