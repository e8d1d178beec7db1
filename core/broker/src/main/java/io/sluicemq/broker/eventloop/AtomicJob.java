package io.sluicemq.broker.eventloop;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.resource.Holder;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * A job of several steps, which run in order. They run within {@link #start} while the loop has time. A later turn begins only
 * when every loop has received the tasks of the previous one, because this loop cannot measure those.
 *
 * <p>Checkpoints and compaction {@linkplain LoopTasks#afterAtomicJobs wait} for a job that has yielded, so they never
 * see a part of its effects. A step must therefore not wait for anything.
 */
@LoopOwned
public final class AtomicJob {

    /** The units that a loop's jobs pass to other loops before they wait for them. A unit is one enqueue or acknowledgement. */
    public static final int MAX_IN_FLIGHT = LoopTimeScheduler.DIRECT_ENTRIES;

    /** A step can cost a journal record or a task for another loop, so it covers several units. */
    private static final int STEP_UNITS = 256;

    /** Work that can be interrupted. */
    public interface Step {

        /** Performs up to {@code max} units and returns their number. Fewer than {@code max} end the step. */
        int run(int max);
    }

    /** Work on the items from {@code from}, inclusive, to {@code to}, exclusive. */
    public interface RangeAction {

        void run(int from, int to);
    }

    private final LoopTasks tasks;
    private final Jobs jobs;
    /** Each is a {@link Step} or a {@link Runnable}. The latter has no wrapper, because there can be one for each delivery. */
    private ArrayDeque<Object> steps = new ArrayDeque<>(0);
    private boolean running;

    public AtomicJob(LoopTasks tasks, Holder holder) {
        this.jobs = tasks.loop().jobs(holder);
        this.tasks = tasks;
    }

    /** Returns a step that covers {@code size} items in consecutive ranges. */
    public static Step ranges(int size, RangeAction action) {
        int[] next = {0};
        return max -> {
            int from = next[0];
            int count = Math.min(max, size - from);
            next[0] += count;
            if (count > 0) {
                action.run(from, from + count);
            }
            return count;
        };
    }

    /** Appends a step. A running job accepts further steps. */
    public AtomicJob add(Step step) {
        steps.add(step);
        return this;
    }

    /** The list must not change until the step has ended. */
    public <T> AtomicJob forEach(List<T> items, Consumer<T> action) {
        return items.isEmpty() ? this : add(ranges(items.size(), (from, to) -> {
            for (int i = from; i < to; i++) {
                action.accept(items.get(i));
            }
        }));
    }

    /** Calls {@code unit} until it returns false, which means that it found no more work. */
    public AtomicJob repeat(BooleanSupplier unit) {
        return repeat(1, unit);
    }

    /** Like {@link #repeat(BooleanSupplier)}, for an action that costs as much as several units. */
    public AtomicJob repeat(int units, BooleanSupplier action) {
        return add(max -> {
            int count = 0;
            while (count < max && action.getAsBoolean()) {
                count += units;
            }
            return count;
        });
    }

    public AtomicJob then(Runnable action) {
        steps.add(action);
        return this;
    }

    /** Whether a step that is added now waits for others. */
    public boolean hasSteps() {
        return !steps.isEmpty();
    }

    /** Runs the first steps, unless the job is running. */
    public void start() {
        if (running) {
            return;
        }
        running = true;
        if (jobs.hasTimeFor(0)) {
            runTurn();
        } else {
            tasks.onYielded(this);
            jobs.execute(this::runTurn);
        }
    }

    /**
    * Like {@link #start}, but up to {@value #MAX_IN_FLIGHT} units run now, however busy the loop is. The later commands of a
    * connection then cannot overtake a small request. Its own quantum limits how many of those it makes.
    */
    public void startNow() {
        if (!running) {
            running = true;
            run(MAX_IN_FLIGHT, false);
        }
    }

    private void runTurn() {
        run(Math.max(STEP_UNITS, MAX_IN_FLIGHT / Math.max(1, tasks.yieldedJobs())), true);
    }

    private void run(int maxUnits, boolean timed) {
        try {
            int left = maxUnits;
            while (left > 0 && !steps.isEmpty()) {
                int units = Math.max(1, runStep());
                left = !timed || jobs.hasTimeFor(units) ? left - units : 0;
            }
        } finally {
            running = !steps.isEmpty();
            if (running) {
                tasks.onYielded(this);
                tasks.afterAllLoops(() -> jobs.execute(this::runTurn));
            } else if (tasks.onFinished(this)) {
                steps = new ArrayDeque<>(0); // a deque never shrinks
            }
        }
    }

    private int runStep() {
        Object next = steps.remove(); // a step that throws is not repeated
        if (!(next instanceof Step step)) {
            ((Runnable) next).run();
            return 1;
        }
        int units = step.run(STEP_UNITS);
        if (units >= STEP_UNITS) {
            steps.addFirst(step);
        }
        return units;
    }
}
