package io.sluicemq.broker.eventloop;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Submits a job for each check of one loop when its period ends. A check that throws is logged, counted and repeated. */
@LoopOwned
public final class PeriodicChecks {

    private static final Logger LOG = LoggerFactory.getLogger(PeriodicChecks.class);

    private final Loop loop;
    private final LoopCounters counters;
    private final LogRateLimiter failures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(30), 3);
    private final Map<Object, PeriodicTask> tasks = new HashMap<>();

    private record PeriodicTask(long periodNanos, Loop.Timer timer) {}

    PeriodicChecks(Loop loop, LoopCounters counters) {
        this.loop = loop;
        this.counters = counters;
    }

    /** Runs {@code work} after each period, replacing the subject's task unless its period is the same. */
    public void schedule(Jobs jobs, long periodNanos, Object subject, Runnable work) {
        loop.assertCurrent();
        PeriodicTask before = tasks.get(subject);
        if (before != null && before.periodNanos == periodNanos) {
            return;
        }
        cancel(subject);
        startPeriod(jobs, periodNanos, subject, work);
    }

    /** Fixed delay, not fixed rate: a check that measures a period needs a full one. */
    private void startPeriod(Jobs jobs, long periodNanos, Object subject, Runnable work) {
        tasks.put(subject, new PeriodicTask(periodNanos, jobs.schedule(periodNanos, () -> {
            startPeriod(jobs, periodNanos, subject, work);
            run(subject, work);
        })));
    }

    public void cancel(Object subject) {
        loop.assertCurrent();
        PeriodicTask task = tasks.remove(subject);
        if (task != null) {
            task.timer.cancel();
        }
    }

    public int size() {
        return tasks.size();
    }

    private void run(Object subject, Runnable work) {
        try {
            work.run();
        } catch (RuntimeException | Error e) {
            counters.increment(Counter.FAILED_CHECKS);
            LogEvent.CHECK_FAILED.log(LOG, failures, loop.nanoTime(),
                    "Periodic check of {} failed with an internal error and will be retried", subject, e);
        }
    }
}
