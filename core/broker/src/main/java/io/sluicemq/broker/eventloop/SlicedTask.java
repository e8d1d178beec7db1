package io.sluicemq.broker.eventloop;

import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Runs steps in order, at most {@value #SLICE} units of work per loop iteration. Less work completes within
 * {@link #start}. A slice begins only when every loop has received the previous one's tasks, so they cannot pile up.
 *
 * <p>Checkpoints and compaction {@linkplain LoopTasks#afterSlicedTasks wait} for a task that has yielded, so they never
 * see a part of its effects. A step must therefore not wait for anything.
 */
@LoopOwned
public final class SlicedTask {

    /** A unit is about the work of one enqueue or acknowledgement. */
    public static final int SLICE = 2048;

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
    private final ArrayDeque<Step> steps = new ArrayDeque<>(0);
    private boolean running;

    public SlicedTask(LoopTasks tasks) {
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

    /** Appends a step. A running task accepts further steps. */
    public SlicedTask add(Step step) {
        steps.add(step);
        return this;
    }

    /** The list must not change until the step has ended. */
    public <T> SlicedTask forEach(List<T> items, Consumer<T> action) {
        return items.isEmpty() ? this : add(ranges(items.size(), (from, to) -> {
            for (int i = from; i < to; i++) {
                action.accept(items.get(i));
            }
        }));
    }

    /** Calls {@code unit} until it returns false, which means that it found no more work. */
    public SlicedTask repeat(BooleanSupplier unit) {
        return add(max -> {
            int count = 0;
            while (count < max && unit.getAsBoolean()) {
                count++;
            }
            return count;
        });
    }

    public SlicedTask then(Runnable action) {
        return add(_ -> {
            action.run();
            return 0;
        });
    }

    /** Whether a step that is added now waits for others. */
    public boolean hasSteps() {
        return !steps.isEmpty();
    }

    /** Runs the first slice, unless the task is running. */
    public void start() {
        if (!running) {
            running = true;
            runSlice();
        }
    }

    private void runSlice() {
        try {
            for (int left = SLICE; left > 0 && !steps.isEmpty();) {
                Step step = steps.remove(); // a step that throws is not repeated
                left -= step.run(left);
                if (left <= 0) {
                    steps.addFirst(step);
                }
            }
        } finally {
            running = !steps.isEmpty();
            if (running) {
                tasks.onYielded(this);
                tasks.afterAllLoops(() -> tasks.loop().execute(this::runSlice));
            } else {
                tasks.onFinished(this);
            }
        }
    }
}
