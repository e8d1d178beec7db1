package io.sluicemq.base;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.concurrent.TimeUnit;

/** An allocation-free histogram with fixed buckets. One thread records; any thread may take a snapshot. */
public final class Histogram {

    private static final VarHandle COUNT = MethodHandles.arrayElementVarHandle(long[].class);

    private final long[] bounds;
    /** The bucket counts followed by the sum. Written only by the owning thread. */
    private final long[] values;

    /** Creates a histogram with the given inclusive upper bounds, in ascending order. */
    public Histogram(long... bounds) {
        for (int i = 1; i < bounds.length; i++) {
            if (bounds[i] <= bounds[i - 1]) {
                throw new IllegalArgumentException("unsorted histogram bounds: " + bounds[i - 1] + ", " + bounds[i]);
            }
        }
        this.bounds = bounds.clone();
        this.values = new long[bounds.length + 2];
    }

    /** For nanoseconds, from a tenth of a millisecond to ten seconds. */
    public static Histogram ofLatencies() {
        return new Histogram(scaled(TimeUnit.MICROSECONDS.toNanos(1),
                100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
                2_500_000, 10_000_000));
    }

    /** For nanoseconds, from a millisecond to ten minutes. */
    public static Histogram ofWaitTimes() {
        return new Histogram(scaled(TimeUnit.MILLISECONDS.toNanos(1),
                1, 5, 10, 50, 100, 500, 1_000, 5_000, 10_000, 25_000, 60_000, 300_000, 600_000));
    }

    /** For bytes, from 1 KiB to 16 MiB. */
    public static Histogram ofSizes() {
        return new Histogram(scaled(1 << 10, 1, 4, 16, 64, 256, 1 << 10, 4 << 10, 16 << 10));
    }

    private static long[] scaled(long unit, long... bounds) {
        for (int i = 0; i < bounds.length; i++) {
            bounds[i] *= unit;
        }
        return bounds;
    }

    public void record(long value) {
        int bucket = 0;
        while (bucket < bounds.length && value > bounds[bucket]) {
            bucket++;
        }
        add(bucket, 1);
        add(values.length - 1, value);
    }

    private void add(int index, long delta) {
        COUNT.setOpaque(values, index, values[index] + delta);
    }

    /** Returns an approximate, non-atomic snapshot. */
    public HistogramData snapshot() {
        long[] counts = new long[bounds.length + 1];
        for (int i = 0; i < counts.length; i++) {
            counts[i] = (long) COUNT.getOpaque(values, i);
        }
        return new HistogramData(bounds, counts, (long) COUNT.getOpaque(values, values.length - 1));
    }
}
