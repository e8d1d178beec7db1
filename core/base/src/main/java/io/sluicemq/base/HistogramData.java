package io.sluicemq.base;

import java.util.Arrays;

/**
 * A snapshot of a {@link Histogram}. The arrays must not be modified.
 *
 * @param bounds the inclusive upper bounds of the buckets, ascending
 * @param counts the count in each bucket, followed by the count above the last bound
 */
public record HistogramData(long[] bounds, long[] counts, long sum) {

    public long count() {
        return Arrays.stream(counts).sum();
    }

    /** Merges two snapshots, which must have the same bounds. */
    public HistogramData plus(HistogramData other) {
        if (!Arrays.equals(bounds, other.bounds)) {
            throw new IllegalArgumentException("cannot merge histograms with different bucket bounds");
        }
        long[] merged = new long[counts.length];
        for (int i = 0; i < merged.length; i++) {
            merged[i] = counts[i] + other.counts[i];
        }
        return new HistogramData(bounds, merged, sum + other.sum);
    }
}
