package io.sluicemq.base;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts and logs exceptions from event loop tasks, with a rate limit. Such an exception is always a broker bug, never
 * a client error. The batch and the loop continue. Thread-safe.
 */
public final class TaskFailureHandler {

    private static final Logger LOG = LoggerFactory.getLogger(TaskFailureHandler.class);

    private final LogRateLimiter limiter;
    private final LongAdder count;
    private final AtomicReference<@Nullable Throwable> last;
    private final Predicate<Throwable> expected;

    public TaskFailureHandler() {
        this.limiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);
        this.count = new LongAdder();
        this.last = new AtomicReference<>();
        this.expected = _ -> false;
    }

    private TaskFailureHandler(TaskFailureHandler shared, Predicate<Throwable> expected) {
        this.limiter = shared.limiter;
        this.count = shared.count;
        this.last = shared.last;
        this.expected = shared.expected.or(expected);
    }

    /** Returns a view of this handler that does not count the matching exceptions, and logs them only at DEBUG. */
    public TaskFailureHandler except(Predicate<Throwable> expected) {
        return new TaskFailureHandler(this, expected);
    }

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
        if (expected.test(failure)) {
            LOG.debug("An event loop abandoned a task: {}", failure.toString());
            return;
        }
        last.set(failure);
        count.increment();
        LogEvent.TASK_FAILED.log(LOG, limiter, System.nanoTime(),
                "Event loop task failed with an internal error; the loop continues", failure);
    }

    public long count() {
        return count.sum();
    }

    /** The latest failure; null while there is none. */
    public @Nullable Throwable last() {
        return last.get();
    }
}
