package io.sluicemq.interop.slow;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.server.AddressOptions;
import io.sluicemq.server.InternalBrokerBuilder;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * A per-test broker with slow consumer detection. Teardown checks that no slow consumers, messages or memory remain.
 */
final class SlowConsumerInteropFixture {

    private final EmbeddedBroker broker;
    private final InteropFixture lab;
    private final SentinelSlowConsumers sentinels;

    private SlowConsumerInteropFixture(EmbeddedBroker broker) {
        this.broker = broker;
        lab = InteropFixture.at(broker);
        sentinels = new SentinelSlowConsumers(lab);
    }

    static SlowConsumerInteropFixture start(UnaryOperator<InternalBrokerBuilder> settings) {
        return new SlowConsumerInteropFixture(EmbeddedBroker.startSmall(settings));
    }

    /** Starts a broker with only the sentinel rule. */
    static SlowConsumerInteropFixture start(Duration period) {
        return start(builder -> builder.addressSettings(SentinelSlowConsumers.setting(period)));
    }

    EmbeddedBroker broker() {
        return broker;
    }

    InteropFixture lab() {
        return lab;
    }

    /** Returns the sentinels, which work only if their rule is configured. */
    SentinelSlowConsumers sentinels() {
        return sentinels;
    }

    /** Replaces all rules except the sentinels'. */
    void rule(Duration markersPeriod, AddressOptions setting) {
        broker.addressSettings(List.of(SentinelSlowConsumers.setting(markersPeriod), setting));
    }

    void leave() throws Exception {
        try {
            lab.cleanUp();
            BrokerCounters after = broker.counters();
            assertThat(after.get(Counter.SLOW_CONSUMERS)).isZero();
            assertThat(after.messageBytes()).isZero();
            assertThat(after.get(Counter.FAILED_CHECKS)).isZero();
        } finally {
            broker.close();
        }
    }
}
