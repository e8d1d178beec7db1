package io.sluicemq.broker.eventloop;

import io.sluicemq.api.Completion;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The schedulers of one event loop's long and periodic work, and barriers that wait for such work. */
@LoopOwned
public final class LoopTasks {

    private final Loop loop;
    private final PeriodicTaskScheduler periodicTasks;
    private final WorkScheduler matching;
    private final LoopTimeScheduler time;
    private final List<? extends Loop> loops;

    /** The tasks that have yielded. */
    private final Set<SlicedTask> slicedTasks = new LinkedHashSet<>();

    LoopTasks(Loop loop, List<? extends Loop> loops, LoopCounters counters) {
        this.loop = loop;
        this.loops = loops;
        this.periodicTasks = new PeriodicTaskScheduler(loop, counters);
        this.matching = new WorkScheduler(loop);
        this.time = loop.timeScheduler();
    }

    public Loop loop() {
        return loop;
    }

    public PeriodicTaskScheduler periodicTasks() {
        return periodicTasks;
    }

    public WorkScheduler matching() {
        return matching;
    }

    public LoopTimeScheduler time() {
        return time;
    }

    /** Returns all loops of the broker, by index. */
    public List<? extends Loop> loops() {
        return loops;
    }

    void onYielded(SlicedTask task) {
        slicedTasks.add(task);
    }

    void onFinished(SlicedTask task) {
        slicedTasks.remove(task);
    }

    /** Runs {@code task} when the work that this loop has begun in slices is complete. Later work does not delay it. */
    public void afterSlicedTasks(Runnable task) {
        if (slicedTasks.isEmpty()) {
            task.run();
            return;
        }
        Completion all = Completion.of(loop, _ -> task.run());
        for (SlicedTask each : slicedTasks) {
            all.addPending();
            each.then(() -> all.succeed(loop));
        }
        all.seal();
    }

    /** Runs the task on this loop once every loop has run the work that this loop has sent to it. */
    public void afterAllLoops(Runnable task) {
        Completion all = Completion.of(loop, _ -> task.run());
        for (Loop other : loops) {
            all.addPending();
            loop.send(other, () -> all.succeed(other));
        }
        all.seal();
    }
}
