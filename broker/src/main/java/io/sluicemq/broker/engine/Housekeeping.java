package io.sluicemq.broker.engine;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one loop's periodic tasks, a bounded batch per iteration. A task that throws is logged, counted and rescheduled.
 * Owned by the loop.
 *
 * <p>Invariant: while tasks exist, a timer is set for the earliest or a run is pending; otherwise no timer is set.
 */
@LoopOwned
final class Housekeeping {

    static final int SLICE = 64;

    private static final Logger LOG = LoggerFactory.getLogger(Housekeeping.class);

    private final Loop loop;
    private final Tally tally;
    private final LogLimit failures = new LogLimit(TimeUnit.SECONDS.toNanos(30), 3);
    private final Map<Object, Task> tasks = new HashMap<>();
    private final TreeSet<Task> order = new TreeSet<>();
    private long lastNumber;
    private Loop.Timer timer;
    private long timerNanos;
    /** Whether {@link #due} is queued or running. */
    private boolean turnToCome;

    private static final class Task implements Comparable<Task> {
        final Object subject;
        final Runnable work;
        final long periodNanos;
        /** Breaks ties between equal due times. */
        final long number;

        long dueNanos;

        Task(Object subject, Runnable work, long periodNanos, long dueNanos, long number) {
            this.number = number;
            this.subject = subject;
            this.work = work;
            this.periodNanos = periodNanos;
            this.dueNanos = dueNanos;
        }

        @Override
        public int compareTo(Task other) {
            int byTime = Long.compare(dueNanos - other.dueNanos, 0);
            return byTime != 0 ? byTime : Long.compare(number, other.number);
        }
    }

    Housekeeping(Loop loop, Tally tally) {
        this.loop = loop;
        this.tally = tally;
    }

    /** Runs {@code work} after each period, replacing the subject's task unless its period is the same. */
    void every(long periodNanos, Object subject, Runnable work) {
        loop.assertCurrent();
        Task before = tasks.get(subject);
        if (before != null && before.periodNanos == periodNanos) {
            return;
        }
        stop(subject);
        Task task = new Task(subject, work, periodNanos, loop.nanoTime() + periodNanos, ++lastNumber);
        tasks.put(subject, task);
        order.add(task);
        arm();
    }

    void stop(Object subject) {
        loop.assertCurrent();
        Task task = tasks.remove(subject);
        if (task != null) {
            order.remove(task);
            arm();
        }
    }

    int size() {
        return tasks.size();
    }

    private void arm() {
        Task first = order.isEmpty() ? null : order.first();
        if (timer != null && (first == null || first.dueNanos != timerNanos)) {
            timer.cancel();
            timer = null;
        }
        if (first != null && timer == null && !turnToCome) {
            timerNanos = first.dueNanos;
            timer = loop.schedule(Math.max(0, first.dueNanos - loop.nanoTime()), this::due);
        }
    }

    private void due() {
        timer = null;
        turnToCome = true; // defers setting the timer until the end of this method
        long now = loop.nanoTime();
        for (int left = SLICE; left > 0; left--) {
            Task task = order.isEmpty() ? null : order.first();
            if (task == null || task.dueNanos - now > 0) {
                break;
            }
            order.remove(task);
            // Fixed delay, not fixed rate: a check that measures a period needs a full one.
            task.dueNanos = now + task.periodNanos;
            order.add(task);
            run(task);
        }
        Task next = order.isEmpty() ? null : order.first();
        if (next != null && next.dueNanos - now <= 0) {
            loop.execute(this::due);
        } else {
            turnToCome = false;
            arm();
        }
    }

    private void run(Task task) {
        try {
            task.work.run();
        } catch (RuntimeException | Error e) {
            tally.failedChecks++;
            long times = failures.take(loop.nanoTime());
            if (times > 0) {
                LogEvent.CHECK_FAILED.log(LOG,
                        "Periodic check of {} failed with an internal error and will be retried{}", task.subject,
                        times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)",
                        e);
            }
        }
    }
}
