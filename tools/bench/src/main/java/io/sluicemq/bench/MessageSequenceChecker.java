package io.sluicemq.bench;

/**
 * Verifies per-producer order for one consumer of one queue. Gaps count as loss only if the queue has no other
 * consumer. Confined to the callback thread; read the counts after it stops.
 */
final class MessageSequenceChecker {

    private final boolean onlyConsumer;
    private final long[] expected;
    private long missing;
    private long late;

    MessageSequenceChecker(int producers, boolean onlyConsumer) {
        this.onlyConsumer = onlyConsumer;
        this.expected = new long[producers];
    }

    void observe(int producer, long sequence) {
        long next = expected[producer];
        if (sequence < next) {
            late++;
            return;
        }
        if (onlyConsumer) {
            missing += sequence - next;
        }
        expected[producer] = sequence + 1;
    }

    /** Returns the number of skipped sequence numbers. */
    long missing() {
        return missing;
    }

    /** Returns the number of reordered or duplicate deliveries. */
    long late() {
        return late;
    }
}
