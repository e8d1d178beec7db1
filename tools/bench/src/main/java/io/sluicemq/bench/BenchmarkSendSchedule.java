package io.sluicemq.bench;

/**
 * The fixed, open-loop send times of one producer. Measuring latency from these times avoids coordinated omission: a
 * stall counts against every message it delays. Immutable.
 */
final class BenchmarkSendSchedule {

    private static final long NANOS = 1_000_000_000L;

    private final long ratePerSecond;
    private final long startNanos;
    private final int producer;
    private final int producers;

    /**
     * @param ratePerSecond the positive total rate of all producers
     * @param startNanos the {@link System#nanoTime()} of producer 0's first message
     */
    BenchmarkSendSchedule(long ratePerSecond, long startNanos, int producer, int producers) {
        this.ratePerSecond = ratePerSecond;
        this.startNanos = startNanos;
        this.producer = producer;
        this.producers = producers;
    }

    /** Returns the send time of this producer's message {@code n}, from 0. Producers are evenly interleaved. */
    long dueNanos(long n) {
        long slot = n * producers + producer;
        return startNanos + slot / ratePerSecond * NANOS + slot % ratePerSecond * NANOS / ratePerSecond;
    }
}
