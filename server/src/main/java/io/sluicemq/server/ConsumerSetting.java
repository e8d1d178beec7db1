package io.sluicemq.server;

import io.sluicemq.api.ConsumerSink;
import io.sluicemq.base.option.InvalidValue;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Settings;
import io.sluicemq.broker.flow.ConsumerPolicy;
import io.sluicemq.server.config.AddressesSection;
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
public final class ConsumerSetting {

    private final List<Given<?>> given;

    private record Given<T>(boolean ofPolicy, Option<T> option, T value) {}

    private ConsumerSetting(List<Given<?>> given) {
        this.given = given;
    }

    public static ConsumerSetting policy(ConsumerPolicy policy) {
        return new ConsumerSetting(List.of()).with(true, AddressesSection.CONSUMER_POLICY, policy);
    }

    /** Sets the maximum size of a consumer's pending and unacknowledged messages. */
    public ConsumerSetting depth(long bytes) {
        return with(false, AddressesSection.CONSUMER_DEPTH, bytes);
    }

    /** Sets the maximum number of pending and unacknowledged messages. */
    public ConsumerSetting messageCount(long messages) {
        return with(false, AddressesSection.CONSUMER_MESSAGE_COUNT, messages);
    }

    /** Sets the maximum age of the oldest pending or unacknowledged message. */
    public ConsumerSetting messageAge(Duration age) {
        return with(false, AddressesSection.CONSUMER_MESSAGE_AGE, age);
    }

    /** Sets the minimum consumption rate while messages are available. */
    public ConsumerSetting rate(long messagesPerSecond) {
        return with(false, AddressesSection.CONSUMER_RATE, messagesPerSecond);
    }

    /** Sets the interval between checks. */
    public ConsumerSetting checkPeriod(Duration period) {
        return with(false, AddressesSection.CHECK_PERIOD, period);
    }

    /** Sets whether {@link ConsumerPolicy#DELETE} also deletes durable subscriptions. */
    public ConsumerSetting deletePersistent(boolean deletes) {
        return with(true, AddressesSection.DELETE_PERSISTENT, deletes);
    }

    /** Sets whether {@link ConsumerPolicy#DELETE} closes the channel or cancels only the consumer. */
    public ConsumerSetting cut(ConsumerSink.Cut cut) {
        return with(true, AddressesSection.CUT, cut);
    }

    private <T> ConsumerSetting with(boolean ofPolicy, Option<T> option, T value) {
        List<Given<?>> more = new ArrayList<>(given);
        more.add(new Given<>(ofPolicy, option, value));
        return new ConsumerSetting(more);
    }

    void addTo(Settings parent, Place place, List<Problem> problems) {
        Settings section = parent.enter(AddressesSection.CONSUMER, place);
        Settings policy = section.enter(AddressesSection.CONSUMER_POLICY_SECTION, place);
        for (Given<?> each : given) {
            put(each.ofPolicy ? policy : section, each, place, problems);
        }
    }

    private static <T> void put(Settings section, Given<T> each, Place place, List<Problem> problems) {
        try {
            section.set(each.option, each.value, place);
        } catch (InvalidValue e) {
            problems.add(Problem.invalidValue(place, each.option.key(), each.option, String.valueOf(each.value),
                    e.expected()));
        }
    }
}
