package io.sluicemq.broker.flow;

import io.sluicemq.api.ConsumerSink.Cut;
import java.util.concurrent.TimeUnit;

/**
 * Slow-consumer thresholds and policy. A value equal to a threshold is allowed; {@link #NONE} disables a threshold.
 *
 * @param maxBytes size of ready and unacknowledged messages, including headers and overhead
 * @param maxMessages number of these messages
 * @param maxAgeMillis age of the oldest of them
 * @param minPerSecond minimum consumption rate while messages are pending
 * @param periodNanos the check interval, and how long a threshold must be exceeded
 * @param deletesDurable whether {@link ConsumerPolicy#DELETE} also deletes durable subscriptions
 * @param cut the scope closed by that policy
 */
public record ConsumerRule(
        long maxBytes, long maxMessages, long maxAgeMillis, long minPerSecond, long periodNanos, ConsumerPolicy policy,
        boolean deletesDurable, Cut cut) {

    public static final long NONE = -1;

    public static final long DEFAULT_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Whether the queue drops its oldest messages at the thresholds. */
    public boolean cycles() {
        return policy == ConsumerPolicy.CYCLE;
    }

    /** Returns ring limits at these thresholds, or at the configured ring limits if those are lower. */
    AddressLimits ring(AddressLimits own) {
        boolean ringsAnyway = own.policy() == FullPolicy.RING;
        return new AddressLimits(
                lower(maxBytes, ringsAnyway ? own.maxBytes() : NONE),
                lower(maxMessages, ringsAnyway ? own.maxMessages() : NONE),
                FullPolicy.RING, own.lowWaterPercent(), AddressLimits.NONE, AddressLimits.NONE, own.closesChannel());
    }

    static long lower(long one, long other) {
        return one == NONE ? other : other == NONE ? one : Math.min(one, other);
    }
}
