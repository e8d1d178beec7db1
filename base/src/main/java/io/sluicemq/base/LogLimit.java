package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/** Limits the rate of a log line that peers can trigger at will, and counts suppressed lines. Thread-safe. */
public final class LogLimit {

    private final long intervalNanos;
    private final int linesAnInterval;
    private final AtomicLong occurrences = new AtomicLong();
    private final AtomicInteger linesLeft;
    /** Undefined before the first line. */
    private final AtomicLong intervalStart = new AtomicLong();

    /** Allows one line per interval. */
    public LogLimit(long intervalNanos) {
        this(intervalNanos, 1);
    }

    /** Allows {@code linesPerInterval} (at least 1) lines per interval. An interval starts with its first line. */
    public LogLimit(long intervalNanos, int linesAnInterval) {
        this.intervalNanos = intervalNanos;
        this.linesAnInterval = linesAnInterval;
        this.linesLeft = new AtomicInteger(linesAnInterval);
    }

    /**
     * Counts an occurrence. Returns 0 to suppress the line, otherwise the number of occurrences since the last logged
     * line, including this one. {@code nowNanos} must always come from the same clock.
     */
    public long take(long nowNanos) {
        occurrences.incrementAndGet();
        long start = intervalStart.get();
        int left = linesLeft.get();
        if (left == linesAnInterval || nowNanos - start >= intervalNanos) {
            if (intervalStart.compareAndSet(start, nowNanos)) {
                linesLeft.set(linesAnInterval - 1);
                return occurrences.getAndSet(0);
            }
            left = linesLeft.get();
        }
        while (left > 0) {
            if (linesLeft.compareAndSet(left, left - 1)) {
                return occurrences.getAndSet(0);
            }
            left = linesLeft.get();
        }
        return 0;
    }
}
