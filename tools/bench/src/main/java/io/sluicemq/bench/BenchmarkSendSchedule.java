package io.sluicemq.bench;

/**
 * The fixed, open-loop send times of one producer. Measuring latency from these times avoids coordinated omission: a
 * stall counts against every message it delays. Immutable.
 *
 * @param ratePerSecond the positive total rate of all producers
 * @param startNanos the {@link System#nanoTime()} of producer 0's first message
 */
record BenchmarkSendSchedule(long ratePerSecond, long startNanos, int producer, int producers) {

    private static final long NANOS = 1_000_000_000L;

    /** Returns the send time of this producer's message {@code n}, from 0. Producers are evenly interleaved. */
    long dueNanos(long n) {
        long slot = n * producers + producer;
        return startNanos + slot / ratePerSecond * NANOS + slot % ratePerSecond * NANOS / ratePerSecond;
    }

    /** Returns the number of this producer's messages that are due in the first {@code seconds} of the schedule. */
    long countWithin(int seconds) {
        return Math.ceilDiv(seconds * ratePerSecond - producer, producers);
    }
}
