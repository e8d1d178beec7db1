package io.sluicemq.api.topology;

import org.jspecify.annotations.Nullable;

/**
 * The back-off between the deliveries of a failing message. A null component is not configured.
 *
 * @param initialMillis the delay after the first failure; by default 0, which redelivers immediately
 * @param multiplier the factor for each further failure, at least 1; by default 1
 * @param maxMillis the longest delay; by default ten times the initial delay, as in Artemis
 * @param includesPoison whether a message counts as an ordinary failure when a client library gives up on it
 * @param retry null for an exponential back-off; otherwise it is linear, as in RabbitMQ's delayed retry
 */
public record RedeliveryBackoff(@Nullable Long initialMillis, @Nullable Double multiplier, @Nullable Long maxMillis,
        boolean includesPoison, @Nullable RetryType retry) {

    /** The deliveries that a delayed retry applies to. */
    public enum RetryType {
        ALL,
        FAILED,
        /** Those that a client returns without reporting a failure. */
        RETURNED
    }

    public static final RedeliveryBackoff UNSET = new RedeliveryBackoff(null, null, null, false);

    private static final int DEFAULT_MAX_FACTOR = 10;

    /** Describes an exponential back-off. */
    public RedeliveryBackoff(@Nullable Long initialMillis, @Nullable Double multiplier, @Nullable Long maxMillis,
            boolean includesPoison) {
        this(initialMillis, multiplier, maxMillis, includesPoison, null);
    }

    public boolean isEnabled() {
        return delayMillis(1) > 0;
    }

    /** Returns the delay for a message with this number of failed deliveries; 0 failures count as 1. */
    public long delayMillis(int failures) {
        if (initialMillis == null || initialMillis == 0) {
            return 0;
        }
        double factor = retry != null
                ? Math.max(1, failures)
                : multiplier == null ? 1 : Math.pow(multiplier, Math.max(0, failures - 1));
        long max = maxMillis == null ? DEFAULT_MAX_FACTOR * initialMillis : maxMillis;
        return Math.min(max, Math.round(initialMillis.doubleValue() * factor));
    }
}
