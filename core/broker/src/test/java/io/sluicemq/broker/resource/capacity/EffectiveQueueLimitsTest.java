package io.sluicemq.broker.resource.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.testkit.ManualLoop;
import org.junit.jupiter.api.Test;

/** The effect of slow-consumer policies on queue limits. */
class EffectiveQueueLimitsTest {

    private static final long NONE = AddressLimits.NONE;
    private static final AddressLimits BLOCKS = new AddressLimits(900, 9, AddressFullPolicy.BLOCK, 50, NONE, 7,
            UncooperativeProducerAction.CLOSE_CHANNEL);

    private final ManualLoop loop = ManualLoop.single();

    private final CapacityAccount account =
            new CapacityAccount(CapacityAccount.Kind.QUEUE, QueueKind.CLIENT, "q", "/", null, loop,
                    AddressLimits.UNLIMITED);
    private final EffectiveQueueLimits limits = new EffectiveQueueLimits(account);

    private static SlowConsumerSettings rule(SlowConsumerPolicy policy, long bytes, long messages) {
        return new SlowConsumerSettings(
                bytes, messages, NONE, NONE, SlowConsumerSettings.DEFAULT_PERIOD_NANOS, policy, false,
                DisconnectScope.CHANNEL);
    }

    private AddressLimits after(Runnable change) {
        loop.run(change);
        return account.limits();
    }

    @Test
    void shouldBeARingAtTheThresholdsWithCycle() {
        assertThat(after(() -> limits.rule(rule(SlowConsumerPolicy.CYCLE, 1000, NONE))))
                .isEqualTo(new AddressLimits(1000, NONE, AddressFullPolicy.RING, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE));
        assertThat(after(
                () -> limits.configured(new AddressLimits(700, 5, AddressFullPolicy.RING, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE))))
                .as("the lower limit applies")
                .isEqualTo(new AddressLimits(700, 5, AddressFullPolicy.RING, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE));
        assertThat(after(
                () -> limits.configured(new AddressLimits(700, 5, AddressFullPolicy.PAGE, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE))))
                .as("memory limits are separate")
                .isEqualTo(new AddressLimits(1000, NONE, AddressFullPolicy.RING, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE));
        assertThat(after(() -> limits.rule(null)).policy()).isEqualTo(AddressFullPolicy.PAGE);
    }

    @Test
    void shouldBlockWhileAConsumerIsSlow() {
        after(() -> limits.rule(rule(SlowConsumerPolicy.FLOW, 1000, 20)));
        assertThat(account.limits()).isEqualTo(AddressLimits.UNLIMITED);
        assertThat(after(() -> limits.block(30, "a consumer")))
                .isEqualTo(new AddressLimits(1000, 20, AddressFullPolicy.BLOCK, 80, NONE, NONE,
                        UncooperativeProducerAction.PAUSE));
        assertThat(after(() -> limits.block(10, "a consumer")).maxMessages()).isEqualTo(10);
        assertThat(after(() -> limits.configured(BLOCKS)))
                .isEqualTo(new AddressLimits(900, 9, AddressFullPolicy.BLOCK, 50, NONE, 7,
                        UncooperativeProducerAction.CLOSE_CHANNEL));
        assertThat(after(limits::unblock)).isEqualTo(BLOCKS);
    }

    @Test
    void shouldUnblockWhenTheSettingsChange() {
        after(() -> limits.rule(rule(SlowConsumerPolicy.FLOW, NONE, 20)));
        after(() -> limits.block(1, "a consumer"));
        assertThat(after(() -> limits.rule(rule(SlowConsumerPolicy.NOTIFY, NONE, 20))))
                .isEqualTo(AddressLimits.UNLIMITED);
        assertThat(limits.isBlocking()).isFalse();
    }
}
