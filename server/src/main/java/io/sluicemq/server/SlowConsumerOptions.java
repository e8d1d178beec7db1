package io.sluicemq.server;

import io.sluicemq.api.consumer.ConsumerTarget;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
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
 * <pre>{@code
 * SlowConsumerOptions.policy(SlowConsumerPolicy.DELETE).messageCount(1_000)
 * }</pre>
 */
public final class SlowConsumerOptions {

    private final List<OptionValue<?>> values;

    private record OptionValue<T>(boolean inPolicy, Option<T> option, T value) {}

    private SlowConsumerOptions(List<OptionValue<?>> values) {
        this.values = values;
    }

    public static SlowConsumerOptions policy(SlowConsumerPolicy policy) {
        return new SlowConsumerOptions(List.of()).with(true, AddressConfigKeys.CONSUMER_POLICY, policy);
    }

    /** Sets the maximum size of a consumer's pending and unacknowledged messages. */
    public SlowConsumerOptions depth(long bytes) {
        return with(false, AddressConfigKeys.CONSUMER_DEPTH, bytes);
    }

    /** Sets the maximum number of pending and unacknowledged messages. */
    public SlowConsumerOptions messageCount(long messages) {
        return with(false, AddressConfigKeys.CONSUMER_MESSAGE_COUNT, messages);
    }

    /** Sets the maximum age of the oldest pending or unacknowledged message. */
    public SlowConsumerOptions messageAge(Duration age) {
        return with(false, AddressConfigKeys.CONSUMER_MESSAGE_AGE, age);
    }

    /** Sets the minimum consumption rate while messages are available. */
    public SlowConsumerOptions rate(long messagesPerSecond) {
        return with(false, AddressConfigKeys.CONSUMER_RATE, messagesPerSecond);
    }

    /** Sets the interval between checks. */
    public SlowConsumerOptions checkPeriod(Duration period) {
        return with(false, AddressConfigKeys.CHECK_PERIOD, period);
    }

    /** Sets whether {@link SlowConsumerPolicy#DELETE} also deletes durable subscriptions. */
    public SlowConsumerOptions deletePersistent(boolean deletes) {
        return with(true, AddressConfigKeys.DELETE_PERSISTENT, deletes);
    }

    /** Sets whether {@link SlowConsumerPolicy#DELETE} closes the channel or cancels only the consumer. */
    public SlowConsumerOptions disconnectScope(ConsumerTarget.DisconnectScope scope) {
        return with(true, AddressConfigKeys.DISCONNECT_SCOPE, scope);
    }

    private <T> SlowConsumerOptions with(boolean inPolicy, Option<T> option, T value) {
        List<OptionValue<?>> copy = new ArrayList<>(values);
        copy.add(new OptionValue<>(inPolicy, option, value));
        return new SlowConsumerOptions(copy);
    }

    void addTo(ConfigValues parent, ConfigLocation location, List<ConfigProblem> problems) {
        ConfigValues section = parent.getOrCreate(AddressConfigKeys.SLOW_CONSUMER, location);
        ConfigValues policy = section.getOrCreate(AddressConfigKeys.CONSUMER_POLICY_SECTION, location);
        for (OptionValue<?> each : values) {
            put(each.inPolicy ? policy : section, each, location, problems);
        }
    }

    private static <T> void put(ConfigValues section, OptionValue<T> each, ConfigLocation location,
            List<ConfigProblem> problems) {
        try {
            section.set(each.option, each.value, location);
        } catch (InvalidOptionValueException e) {
            problems.add(
                    ConfigProblem.invalidValue(location, each.option.key(), each.option, String.valueOf(each.value),
                            e.expected()));
        }
    }
}
