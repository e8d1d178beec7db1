package io.sluicemq.testkit;

import io.sluicemq.base.DeferredLoopWork;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * A {@link Loop} driven manually on the test thread, in virtual time. An iteration runs the due timers, the tasks
 * queued before it began, and the end-of-iteration work. Newly added work waits for the next iteration.
 *
 * <p>Run code on the loop with {@link #run} or {@link #call}, then process the consequences with {@link #runAll} or
 * {@link #advance}. The loop is current only inside {@link #runIteration}, {@link #run} and {@link #call}.
 */
@LoopOwned
public final class ManualLoop implements Loop {

    private final ManualLoopGroup loops;
    private final int index;
    private final LoopTimeScheduler scheduler;
    private final SimulatedWork work;
    private final DeferredLoopWork iteration;
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private final TreeSet<ManualTimer> timers = new TreeSet<>(
            Comparator.<ManualTimer>comparingLong(timer -> timer.deadline).thenComparingLong(timer -> timer.number));
    private boolean endRequested;
    private long timersScheduled;
    private long executeCalls;

    ManualLoop(ManualLoopGroup loops, int index) {
        this.loops = loops;
        this.index = index;
        this.scheduler = new LoopTimeScheduler(this);
        this.work = new SimulatedWork(scheduler);
        this.iteration = new DeferredLoopWork(this, () -> endRequested = true, loops.failures()::runGuarded,
                (target, batch, size) -> {
                    loops.countHops(size - 1); // execute counts the batch as one
                    target.execute(batch);
                });
    }

    public static ManualLoop single() {
        return new ManualLoopGroup(1).get(0);
    }

    @Override
    public int index() {
        return index;
    }

    @Override
    public boolean isCurrent() {
        return loops.current() == this;
    }

    @Override
    public void execute(Runnable task) {
        if (!isCurrent()) {
            loops.countHops(1);
        }
        executeCalls++;
        tasks.add(task);
    }

    @Override
    public void send(Loop target, Runnable item) {
        assertCurrent();
        if (target == this) {
            item.run();
        } else {
            iteration.send(target, item);
        }
    }

    @Override
    public void atIterationEnd(Runnable hook) {
        assertCurrent();
        iteration.atEnd(hook);
    }

    @Override
    public Timer schedule(long delayNanos, Runnable task) {
        assertCurrent();
        // As on a real loop, a very long delay must not overflow into the past.
        long deadline = nanoTime() + Math.clamp(delayNanos, 0, Long.MAX_VALUE / 2);
        ManualTimer timer = new ManualTimer(deadline, timersScheduled++, task);
        timers.add(timer);
        return () -> timers.remove(timer);
    }

    @Override
    public LoopTimeScheduler timeScheduler() {
        return scheduler;
    }

    @Override
    public long workNanos() {
        return nanoTime() + work.nanos();
    }

    SimulatedWork work() {
        return work;
    }

    @Override
    public long nanoTime() {
        return loops.nanoTime();
    }

    @Override
    public long currentTimeMillis() {
        return loops.currentTimeMillis();
    }

    public ManualLoopGroup loops() {
        return loops;
    }

    /** Runs {@code work} immediately as one iteration, and propagates its exceptions. */
    public void run(Runnable work) {
        loops.enter(this, () -> {
            try {
                work.run();
            } finally {
                end();
            }
        });
    }

    /** As {@link #run}, with a result. */
    public <T> T call(Supplier<T> work) {
        var result = new ArrayDeque<T>(1);
        run(() -> {
            T value = work.get();
            if (value != null) {
                result.add(value);
            }
        });
        return result.poll();
    }

    /** Returns whether any work is runnable now. */
    public boolean isReady() {
        return endRequested || !tasks.isEmpty() || nextDeadline() <= nanoTime();
    }

    /** Runs one iteration of this loop only. */
    public void runIteration() {
        loops.enter(this, () -> {
            int waiting = tasks.size();
            long scheduled = timersScheduled;
            while (nextDeadline() <= nanoTime() && timers.first().number < scheduled) {
                loops.failures().runGuarded(timers.removeFirst().task);
            }
            for (int i = 0; i < waiting; i++) {
                loops.failures().runGuarded(tasks.poll());
            }
            end();
        });
    }

    /** Runs all loops of the group until they are idle. */
    public void runAll() {
        loops.runAll();
    }

    /** Advances the clock of the whole group; see {@link ManualLoopGroup#advance}. */
    public void advance(long nanos) {
        loops.advance(nanos);
    }

    /** Returns the number of wake-ups, that is, calls to {@link #execute}. */
    public long executeCalls() {
        return executeCalls;
    }

    public int pendingTimers() {
        return timers.size();
    }

    long nextDeadline() {
        return timers.isEmpty() ? Long.MAX_VALUE : timers.first().deadline;
    }

    private void end() {
        if (endRequested) {
            endRequested = false;
            iteration.end();
        }
    }

    private record ManualTimer(long deadline, long number, Runnable task) {}
}
