package io.sluicemq.server;

import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * A {@code slow-consumer} section: thresholds and the policy applied when one is exceeded. Immutable; each method
 * returns a copy. Values are validated when the setting is applied.
 *
 * <p>This class is internal. The embedding API wraps it in {@code SlowConsumerConfig}.
 */
public final class SlowConsumerOptions {

    private final List<OptionValue<?>> values;

    private SlowConsumerOptions(List<OptionValue<?>> values) {
        this.values = values;
    }

    public static SlowConsumerOptions policy(SlowConsumerPolicy policy) {
        return new SlowConsumerOptions(List.of()).with(AddressConfigKeys.CONSUMER_POLICY, policy);
    }

    /** Sets the maximum size of a consumer's pending and unacknowledged messages. */
    public SlowConsumerOptions depth(long bytes) {
        return with(AddressConfigKeys.CONSUMER_DEPTH, bytes);
    }

    /** Sets the maximum number of pending and unacknowledged messages. */
    public SlowConsumerOptions messageCount(long messages) {
        return with(AddressConfigKeys.CONSUMER_MESSAGE_COUNT, messages);
    }

    /** Sets the maximum age of the oldest pending or unacknowledged message. */
    public SlowConsumerOptions messageAge(Duration age) {
        return with(AddressConfigKeys.CONSUMER_MESSAGE_AGE, age);
    }

    /** Sets the minimum consumption rate while messages are available. */
    public SlowConsumerOptions rate(long messagesPerSecond) {
        return with(AddressConfigKeys.CONSUMER_RATE, messagesPerSecond);
    }

    /** Sets the interval between checks. */
    public SlowConsumerOptions checkPeriod(Duration period) {
        return with(AddressConfigKeys.CHECK_PERIOD, period);
    }

    /** Sets whether {@link SlowConsumerPolicy#DELETE} also deletes durable subscriptions. */
    public SlowConsumerOptions deletePersistent(boolean deletes) {
        return with(AddressConfigKeys.DELETE_PERSISTENT, deletes);
    }

    /** Sets whether {@link SlowConsumerPolicy#DELETE} closes the channel or cancels only the consumer. */
    public SlowConsumerOptions disconnectScope(ConsumerTarget.DisconnectScope scope) {
        return with(AddressConfigKeys.DISCONNECT_SCOPE, scope);
    }

    private <T> SlowConsumerOptions with(Option<T> option, T value) {
        List<OptionValue<?>> copy = new ArrayList<>(values);
        copy.add(new OptionValue<>(option, value));
        return new SlowConsumerOptions(copy);
    }

    void addTo(ConfigValues parent, ConfigLocation location, List<ConfigProblem> problems) {
        ConfigValues section = parent.getOrCreate(AddressConfigKeys.SLOW_CONSUMER, location);
        ConfigValues policy = section.getOrCreate(AddressConfigKeys.CONSUMER_POLICY_SECTION, location);
        for (OptionValue<?> each : values) {
            boolean inPolicy = policy.section().entries().contains(each.option());
            each.setIn(inPolicy ? policy : section, each.option().key(), location, problems);
        }
    }
}
