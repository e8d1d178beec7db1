package io.sluicemq.broker.observe.traffic;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import java.util.Arrays;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The samples of one queue, virtual host or loop. It needs a ring buffer only while it has changed within the last
 * hour; otherwise its latest totals describe the whole hour.
 */
@LoopOwned
public final class TrafficSeries {

    /** In, out and acknowledged, which may overflow, followed by the gauges ready, unacknowledged and blocked. */
    static final int COLUMNS = 6;
    static final int COUNTERS = 3;
    static final int INTERVALS = 360;
    /** One more row than is reported, for the interval that is being sampled. */
    private static final int ROWS = INTERVALS + 1;
    static final long RING_BYTES = 64 + (long) ROWS * COLUMNS * Integer.BYTES;

    private final String virtualHost;
    private final Supplier<int[]> totals;
    private int[] last = new int[COLUMNS];
    /** The first interval after the latest change that could not be stored. */
    private int firstInterval = 1;
    private int lastInterval;
    /** The recent peak of traffic and depth, which decides which series keep their ring buffers. */
    private float weight;
    private int @Nullable [] ring;

    /** @param totals returns the current value of each column in a new array */
    public TrafficSeries(String virtualHost, Supplier<int[]> totals) {
        this.virtualHost = virtualHost;
        this.totals = totals;
    }

    String virtualHost() {
        return virtualHost;
    }

    Supplier<int[]> totals() {
        return totals;
    }

    int[] last() {
        return last;
    }

    void setLast(int[] last) {
        this.last = last;
    }

    int firstInterval() {
        return firstInterval;
    }

    void setFirstInterval(int firstInterval) {
        this.firstInterval = firstInterval;
    }

    int lastInterval() {
        return lastInterval;
    }

    float weight() {
        return weight;
    }

    void setWeight(float weight) {
        this.weight = weight;
    }

    boolean hasRing() {
        return ring != null;
    }

    void allocateRing(int interval) {
        ring = new int[ROWS * COLUMNS];
        lastInterval = interval - ROWS;
    }

    void releaseRing() {
        ring = null;
        firstInterval = Math.max(firstInterval, lastInterval + 1);
    }

    /** Converts totals to the values of an interval. */
    int[] rowOf(int[] now) {
        int[] row = now.clone();
        for (int column = 0; column < COUNTERS; column++) {
            row[column] -= last[column];
        }
        return row;
    }

    /** Stores a row, after unchanged rows for the intervals since the previous one. */
    void write(int interval, int[] row) {
        int[] unchanged = rowOf(last);
        for (int each = Math.max(lastInterval, interval - ROWS) + 1; each <= interval; each++) {
            System.arraycopy(each == interval ? row : unchanged, 0, requireNonNull(ring), offset(each), COLUMNS);
        }
        lastInterval = interval;
    }

    int[] read(int interval) {
        return ring == null || interval > lastInterval
                ? rowOf(last)
                : Arrays.copyOfRange(ring, offset(interval), offset(interval) + COLUMNS);
    }

    private static int offset(int interval) {
        return Math.floorMod(interval, ROWS) * COLUMNS;
    }
}
