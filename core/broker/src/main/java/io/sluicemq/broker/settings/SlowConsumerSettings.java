package io.sluicemq.broker.settings;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import java.util.concurrent.TimeUnit;

/**
 * Slow-consumer thresholds and policy. A value equal to a threshold is allowed; {@link #NONE} disables a threshold.
 *
 * @param maxBytes size of ready and unacknowledged messages, including headers and overhead
 * @param maxMessages number of these messages
 * @param maxAgeMillis age of the oldest of them
 * @param minPerSecond minimum consumption rate while messages are pending
 * @param periodNanos the check interval, and how long a threshold must be exceeded
 * @param deletesDurable whether {@link SlowConsumerPolicy#DELETE} also deletes durable subscriptions
 * @param disconnectScope the scope closed by that policy
 */
public record SlowConsumerSettings(
        long maxBytes, long maxMessages, long maxAgeMillis, long minPerSecond, long periodNanos,
        SlowConsumerPolicy policy,
        boolean deletesDurable, DisconnectScope disconnectScope) {

    public static final long NONE = -1;

    public static final long DEFAULT_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Whether the queue drops its oldest messages at the thresholds. */
    public boolean cycles() {
        return policy == SlowConsumerPolicy.CYCLE;
    }

    /** Returns ring limits at these thresholds, or at the configured ring limits if those are lower. */
    public AddressLimits ringLimits(AddressLimits configured) {
        boolean isRing = configured.policy() == AddressFullPolicy.RING;
        return new AddressLimits(
                lower(maxBytes, isRing ? configured.maxBytes() : NONE),
                lower(maxMessages, isRing ? configured.maxMessages() : NONE),
                AddressFullPolicy.RING, configured.resumeThresholdPercent(), AddressLimits.NONE, AddressLimits.NONE,
                configured.uncooperativeProducers());
    }

    public static long lower(long one, long other) {
        return one == NONE ? other : other == NONE ? one : Math.min(one, other);
    }
}
