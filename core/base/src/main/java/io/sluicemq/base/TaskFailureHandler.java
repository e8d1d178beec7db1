package io.sluicemq.base;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts and logs exceptions from event loop tasks, with a rate limit. Such an exception is always a broker bug, never
 * a client error. The batch and the loop continue. Thread-safe.
 */
public final class TaskFailureHandler {

    private static final Logger LOG = LoggerFactory.getLogger(TaskFailureHandler.class);

    private final LogRateLimiter limiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);
    private final LongAdder count = new LongAdder();
    private volatile @Nullable Throwable last;

    /** Runs {@code task} and records any exception instead of propagating it. */
    public void runGuarded(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            record(e);
        }
    }

    /** Logs and counts a failure that was caught elsewhere. */
    public void record(Throwable failure) {
        last = failure;
        count.increment();
        LogEvent.TASK_FAILED.log(LOG, limiter, System.nanoTime(),
                "Event loop task failed with an internal error; the loop continues", failure);
    }

    public long count() {
        return count.sum();
    }

    /** The latest failure; null while there is none. */
    public @Nullable Throwable last() {
        return last;
    }
}
