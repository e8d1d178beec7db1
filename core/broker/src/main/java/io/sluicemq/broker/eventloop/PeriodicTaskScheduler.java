package io.sluicemq.broker.eventloop;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one loop's periodic tasks, a bounded batch per iteration. A task that throws is logged, counted and rescheduled.
 * Owned by the loop.
 *
 * <p>Invariant: while tasks exist, a timer is set for the earliest or a run is pending; otherwise no timer is set.
 */
@LoopOwned
public final class PeriodicTaskScheduler {

    static final int BATCH_SIZE = 64;

    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTaskScheduler.class);

    private final Loop loop;
    private final LoopCounters counters;
    private final LogRateLimiter failures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(30), 3);
    private final Map<Object, PeriodicTask> tasks = new HashMap<>();
    private final TreeSet<PeriodicTask> order = new TreeSet<>();
    private long lastNumber;
    private Loop.@Nullable Timer timer;
    private long timerNanos;
    /** Whether {@link #runDue} is queued or running. */
    private boolean runPending;

    /** @param number breaks ties between equal due times */
    private record PeriodicTask(Object subject, Runnable work, long periodNanos, long dueNanos, long number)
            implements Comparable<PeriodicTask> {

        @Override
        public int compareTo(PeriodicTask other) {
            int byTime = Long.compare(dueNanos - other.dueNanos, 0);
            return byTime != 0 ? byTime : Long.compare(number, other.number);
        }
    }

    PeriodicTaskScheduler(Loop loop, LoopCounters counters) {
        this.loop = loop;
        this.counters = counters;
    }

    /** Runs {@code work} after each period, replacing the subject's task unless its period is the same. */
    public void schedule(long periodNanos, Object subject, Runnable work) {
        loop.assertCurrent();
        PeriodicTask before = tasks.get(subject);
        if (before != null && before.periodNanos == periodNanos) {
            return;
        }
        cancel(subject);
        add(new PeriodicTask(subject, work, periodNanos, loop.nanoTime() + periodNanos, ++lastNumber));
        arm();
    }

    private void add(PeriodicTask task) {
        tasks.put(task.subject, task);
        order.add(task);
    }

    public void cancel(Object subject) {
        loop.assertCurrent();
        PeriodicTask task = tasks.remove(subject);
        if (task != null) {
            order.remove(task);
            arm();
        }
    }

    public int size() {
        return tasks.size();
    }

    private void arm() {
        PeriodicTask first = order.isEmpty() ? null : order.first();
        if (timer != null && (first == null || first.dueNanos != timerNanos)) {
            timer.cancel();
            timer = null;
        }
        if (first != null && timer == null && !runPending) {
            timerNanos = first.dueNanos;
            timer = loop.schedule(Math.max(0, first.dueNanos - loop.nanoTime()), this::runDue);
        }
    }

    private void runDue() {
        timer = null;
        runPending = true; // defers setting the timer until the end of this method
        long now = loop.nanoTime();
        for (int left = BATCH_SIZE; left > 0; left--) {
            PeriodicTask task = order.isEmpty() ? null : order.first();
            if (task == null || task.dueNanos - now > 0) {
                break;
            }
            order.remove(task);
            // Fixed delay, not fixed rate: a check that measures a period needs a full one.
            add(new PeriodicTask(task.subject, task.work, task.periodNanos, now + task.periodNanos, task.number));
            run(task);
        }
        PeriodicTask next = order.isEmpty() ? null : order.first();
        if (next != null && next.dueNanos - now <= 0) {
            loop.execute(this::runDue);
        } else {
            runPending = false;
            arm();
        }
    }

    private void run(PeriodicTask task) {
        try {
            task.work.run();
        } catch (RuntimeException | Error e) {
            counters.increment(Counter.FAILED_CHECKS);
            LogEvent.CHECK_FAILED.log(LOG, failures, loop.nanoTime(),
                    "Periodic check of {} failed with an internal error and will be retried", task.subject, e);
        }
    }
}
