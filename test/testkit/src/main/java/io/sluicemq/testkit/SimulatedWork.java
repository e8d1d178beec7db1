package io.sluicemq.testkit;

import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.resource.Holder;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntConsumer;

/**
 * Turns the entries that a {@link ManualLoop} touches into the time that its scheduler measures, and counts them for each
 * virtual host and iteration. All work outside jobs and connections counts as that of one holder.
 */
final class SimulatedWork implements IntConsumer {
    private static final long ENTRY_NANOS = 1000;

    private final LoopTimeScheduler scheduler;
    private final Map<Holder, Integer> touched = new HashMap<>();
    private boolean bounded;
    private AssertionError excess;
    private long nanos;

    SimulatedWork(LoopTimeScheduler scheduler) {
        this.scheduler = scheduler;
    }

    void bound() {
        bounded = true;
    }

    @Override
    public void accept(int entries) {
        nanos += entries * ENTRY_NANOS;
        if (!bounded || excess != null) {
            return;
        }
        Holder holder = scheduler.runningHolder() instanceof Holder running
                ? running.enclosing(Holder.Kind.VIRTUAL_HOST)
                : null;
        if (touched.merge(holder, entries, Integer::sum) > ManualLoopGroup.MAX_TOUCHED_ENTRIES) {
            // Created here for its stack trace, but thrown later, because the broker would catch it.
            excess = new AssertionError((holder == null ? "work outside jobs" : holder) + " touched more than "
                    + ManualLoopGroup.MAX_TOUCHED_ENTRIES
                    + " entries in one iteration; make it a job with small steps");
        }
    }

    /** Fails if a holder has exceeded the bound. */
    void endIteration() {
        touched.clear();
        if (excess instanceof AssertionError failure) {
            excess = null;
            throw failure;
        }
    }

    long nanos() {
        return nanos;
    }
}
