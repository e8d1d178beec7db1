package io.sluicemq.base;

import java.util.Arrays;

/**
 * A snapshot of a {@link Histogram}. The arrays must not be modified.
 *
 * @param bounds the inclusive upper bounds of the buckets, ascending
 * @param counts the count in each bucket, followed by the count above the last bound
 */
public record Distribution(long[] bounds, long[] counts, long sum) {

    public long count() {
        return Arrays.stream(counts).sum();
    }

    /** Merges two snapshots, which must have the same bounds. */
    public Distribution plus(Distribution other) {
        if (!Arrays.equals(bounds, other.bounds)) {
            throw new IllegalArgumentException("cannot merge histograms with different bucket bounds");
        }
        long[] both = new long[counts.length];
        for (int i = 0; i < both.length; i++) {
            both[i] = counts[i] + other.counts[i];
        }
        return new Distribution(bounds, both, sum + other.sum);
    }
}
