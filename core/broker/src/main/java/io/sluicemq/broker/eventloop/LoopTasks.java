package io.sluicemq.broker.eventloop;

import io.sluicemq.api.Completion;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** One event loop's periodic checks, and the barriers that wait for its atomic jobs. */
@LoopOwned
public final class LoopTasks {

    private final Loop loop;
    private final PeriodicChecks periodicChecks;

    private final LoopTimeScheduler time;
    private final List<? extends Loop> loops;

    /** The jobs that have yielded. */
    private final Set<AtomicJob> atomicJobs = new LinkedHashSet<>();

    LoopTasks(Loop loop, List<? extends Loop> loops, LoopCounters counters) {
        this.loop = loop;
        this.loops = loops;
        this.periodicChecks = new PeriodicChecks(loop, counters);

        this.time = loop.timeScheduler();
    }

    public Loop loop() {
        return loop;
    }

    public PeriodicChecks periodicChecks() {
        return periodicChecks;
    }

    public LoopTimeScheduler time() {
        return time;
    }

    /** Returns all loops of the broker, by index. */
    public List<? extends Loop> loops() {
        return loops;
    }

    void onYielded(AtomicJob task) {
        atomicJobs.add(task);
    }

    int yieldedJobs() {
        return atomicJobs.size();
    }

    /** Returns whether the job had yielded. */
    boolean onFinished(AtomicJob task) {
        return atomicJobs.remove(task);
    }

    /** Runs {@code task} when the atomic jobs that this loop has begun are complete. Later work does not delay it. */
    public void afterAtomicJobs(Runnable task) {
        if (atomicJobs.isEmpty()) {
            task.run();
            return;
        }
        Completion all = Completion.of(loop, _ -> task.run());
        for (AtomicJob each : atomicJobs) {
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
