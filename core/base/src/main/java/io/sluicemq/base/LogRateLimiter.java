package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits the rate of a log line that peers can trigger at will, and counts suppressed lines. Pass it to
 * {@link LogEvent#log}, unless a suppressed line must also skip other work. Thread-safe.
 */
public final class LogRateLimiter {

    private final long intervalNanos;
    private final int linesPerInterval;
    private final AtomicLong occurrences = new AtomicLong();
    private final AtomicInteger linesLeft;
    /** Undefined before the first line. */
    private final AtomicLong intervalStart = new AtomicLong();

    /** Allows one line per interval. */
    public LogRateLimiter(long intervalNanos) {
        this(intervalNanos, 1);
    }

    /** Allows {@code linesPerInterval} (at least 1) lines per interval. An interval starts with its first line. */
    public LogRateLimiter(long intervalNanos, int linesPerInterval) {
        this.intervalNanos = intervalNanos;
        this.linesPerInterval = linesPerInterval;
        this.linesLeft = new AtomicInteger(linesPerInterval);
    }

    /**
     * Counts an occurrence. Returns 0 to suppress the line, otherwise the number of occurrences since the last logged
     * line, including this one. {@code nowNanos} must always come from the same clock.
     */
    public long tryAcquire(long nowNanos) {
        occurrences.incrementAndGet();
        long start = intervalStart.get();
        int left = linesLeft.get();
        if (left == linesPerInterval || nowNanos - start >= intervalNanos) {
            if (intervalStart.compareAndSet(start, nowNanos)) {
                linesLeft.set(linesPerInterval - 1);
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

    /** Returns the end of a log line that reports this many suppressed lines; empty for 0. */
    public static String suffix(long suppressed) {
        return suppressed == 0 ? "" : " (" + suppressed + " similar lines suppressed)";
    }
}
