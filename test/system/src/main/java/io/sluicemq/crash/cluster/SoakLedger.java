package io.sluicemq.crash.cluster;

import io.sluicemq.testkit.ClusterHistory;
import java.util.BitSet;
import java.util.List;

/** Tracks the numbered messages of one producer and one consumer in three bits per message. Thread-safe. */
final class SoakLedger {
    private final BitSet confirmed = new BitSet();

    /** The messages whose acknowledgement was sent, whatever its outcome. */
    private final BitSet acknowledged = new BitSet();

    /** The messages whose acknowledgement the broker has committed. */
    private final BitSet removed = new BitSet();

    private int next;
    private int confirmedCount;
    private int consumedCount;

    /** Returns the first of this many new consecutive numbers. */
    synchronized int allocate(int count) {
        next += count;
        return next - count;
    }

    synchronized void onConfirmed(int first, int count) {
        confirmed.set(first, first + count);
        confirmedCount += count;
    }

    /** Called before the acknowledgements of these deliveries are sent. */
    synchronized void onAcknowledging(List<Integer> numbers) {
        for (int number : numbers) {
            ClusterHistory.check(number < next, "a message was never sent", number);
            ClusterHistory.check(!removed.get(number), "a consumed message was delivered again", number);
            consumedCount += acknowledged.get(number) ? 0 : 1;
            acknowledged.set(number);
        }
    }

    synchronized void onCommitted(List<Integer> numbers) {
        for (int number : numbers) {
            ClusterHistory.check(!removed.get(number), "a message was consumed twice", number);
            removed.set(number);
        }
    }

    synchronized int confirmed() {
        return confirmedCount;
    }

    /** Returns the number of distinct messages that the consumer has processed, including unconfirmed ones. */
    synchronized int consumed() {
        return consumedCount;
    }

    /** Returns the confirmed messages that the consumer has not processed. */
    synchronized BitSet missing() {
        BitSet missing = (BitSet) confirmed.clone();
        missing.andNot(acknowledged);
        return missing;
    }
}
