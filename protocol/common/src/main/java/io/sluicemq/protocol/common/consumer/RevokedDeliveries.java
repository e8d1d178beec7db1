package io.sluicemq.protocol.common.consumer;

import io.sluicemq.base.LoopOwned;
import java.util.Map;
import java.util.TreeMap;

/**
 * The deliveries revoked by a timeout or by the end of their consumer. The client may still acknowledge them,
 * and a transaction that does so must not commit.
 *
 * <p>Invariant: ranges neither overlap nor touch. Beyond {@link #MAX_RANGES}, the lowest two are merged, so a
 * transaction may fail needlessly, but never commits a revoked delivery.
 */
@LoopOwned
public final class RevokedDeliveries {

    static final int MAX_RANGES = 1024;

    /** Estimated memory per range. */
    static final int RANGE_BYTES = 64;

    /** Maps the first number of each range to its last. */
    private final TreeMap<Long, Long> ranges = new TreeMap<>();

    public int bytes() {
        return ranges.size() * RANGE_BYTES;
    }

    /** @param number the delivery's 64-bit sequence number in the session */
    public void add(long number) {
        Map.Entry<Long, Long> below = ranges.floorEntry(number);
        if (below != null && below.getValue() >= number) {
            return;
        }
        long first = below != null && below.getValue() == number - 1 ? below.getKey() : number;
        Long last = ranges.remove(number + 1);
        ranges.put(first, last == null ? number : last);
        if (ranges.size() > MAX_RANGES) {
            ranges.put(ranges.pollFirstEntry().getKey(), ranges.pollFirstEntry().getValue());
        }
    }

    /** Both bounds are inclusive. */
    public boolean intersects(long first, long last) {
        Map.Entry<Long, Long> below = ranges.floorEntry(last);
        return first <= last && below != null && below.getValue() >= first;
    }
}
