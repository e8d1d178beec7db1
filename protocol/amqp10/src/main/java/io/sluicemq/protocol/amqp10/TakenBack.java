package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import java.util.Map;
import java.util.TreeMap;

/**
 * The deliveries revoked when the broker detached a session's consumer links. The client may still acknowledge them,
 * and a transaction that does so must not commit.
 *
 * <p>Invariant: ranges neither overlap nor touch. Beyond {@link #MOST_RUNS}, the lowest range is evicted.
 */
@LoopOwned
final class TakenBack {

    static final int MOST_RUNS = 1024;

    /** Estimated memory per range. */
    static final int RUN_BYTES = 64;

    /** Maps the first number of each range to its last. */
    private final TreeMap<Long, Long> runs = new TreeMap<>();

    int bytes() {
        return runs.size() * RUN_BYTES;
    }

    /** @param number the delivery's 64-bit sequence number in the session */
    void add(long number) {
        Map.Entry<Long, Long> below = runs.floorEntry(number);
        if (below != null && below.getValue() >= number) {
            return;
        }
        long first = below != null && below.getValue() == number - 1 ? below.getKey() : number;
        Long last = runs.remove(number + 1);
        runs.put(first, last == null ? number : last);
        if (runs.size() > MOST_RUNS) {
            runs.pollFirstEntry();
        }
    }

    /** Both bounds are inclusive. */
    boolean anyOf(long first, long last) {
        Map.Entry<Long, Long> below = runs.floorEntry(last);
        return first <= last && below != null && below.getValue() >= first;
    }
}
