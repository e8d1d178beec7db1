package io.sluicemq.server.embedded;

import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.server.SlowConsumerOptions;
import java.time.Duration;

/**
 * A {@code slow-consumer} section: thresholds and the policy applied when one is exceeded. Immutable; each method
 * returns a copy. {@link AddressConfig#set} sets the section's other keys.
 *
 * <pre>{@code
 * SlowConsumerConfig.policy(Policy.DELETE).messageCount(1_000)
 * }</pre>
 */
public final class SlowConsumerConfig {

    /** The action taken when a slow consumer is detected. */
    public enum Policy {
        /** Disconnect the consumer and delete its private subscription queue. */
        DELETE,
        /** Limit the queue and drop its oldest messages. */
        CYCLE,
        /** Block the queue's producers until the consumer catches up. */
        FLOW,
        /** Only report the consumer. */
        NOTIFY
    }

    private final SlowConsumerOptions options;

    private SlowConsumerConfig(SlowConsumerOptions options) {
        this.options = options;
    }

    SlowConsumerOptions options() {
        return options;
    }

    /** Returns a section with this policy and no threshold yet. */
    public static SlowConsumerConfig policy(Policy policy) {
        return new SlowConsumerConfig(SlowConsumerOptions.policy(switch (policy) {
            case DELETE -> SlowConsumerPolicy.DELETE;
            case CYCLE -> SlowConsumerPolicy.CYCLE;
            case FLOW -> SlowConsumerPolicy.FLOW;
            case NOTIFY -> SlowConsumerPolicy.NOTIFY;
        }));
    }

    /** Sets the maximum size of a consumer's pending and unacknowledged messages. */
    public SlowConsumerConfig depth(long bytes) {
        return new SlowConsumerConfig(options.depth(bytes));
    }

    /** Sets the maximum number of pending and unacknowledged messages. */
    public SlowConsumerConfig messageCount(long messages) {
        return new SlowConsumerConfig(options.messageCount(messages));
    }

    /** Sets the maximum age of the oldest pending or unacknowledged message. */
    public SlowConsumerConfig messageAge(Duration age) {
        return new SlowConsumerConfig(options.messageAge(age));
    }

    /** Sets the minimum consumption rate while messages are available. */
    public SlowConsumerConfig rate(long messagesPerSecond) {
        return new SlowConsumerConfig(options.rate(messagesPerSecond));
    }

    /** Sets the interval between checks. */
    public SlowConsumerConfig checkPeriod(Duration period) {
        return new SlowConsumerConfig(options.checkPeriod(period));
    }
}
