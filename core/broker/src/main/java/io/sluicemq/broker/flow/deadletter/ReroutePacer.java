package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.Job;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.Consumer;

/**
 * Pauses the queues whose reroutes have used up the loop's time, or have put too much memory in flight to other loops,
 * and resumes them in order.
 */
@LoopOwned
final class ReroutePacer implements Job {

    /** Messages in flight arrive before an alarm can stop them, so they must be a small part of the budget. */
    private static final int BUDGET_DIVISOR = 64;
    private static final long MAX_IN_FLIGHT_BYTES = 512 << 10;

    private final LoopTasks tasks;
    private final Jobs jobs;
    private final MemoryBudget budget;
    private final Consumer<Queue> resume;

    /** Each paused queue, with the memory of its latest message. */
    private final SequencedMap<Queue, Long> paused = new LinkedHashMap<>(0);
    private long inFlightBytes;
    private boolean running;

    ReroutePacer(LoopTasks tasks, Jobs jobs, MemoryBudget budget, Consumer<Queue> resume) {
        this.tasks = tasks;
        this.jobs = jobs;
        this.budget = budget;
        this.resume = resume;
    }

    boolean isPaused(Queue source) {
        return paused.containsKey(source);
    }

    /** Counts the queue entries of a message for several targets. */
    void onFanOut(int targets) {
        TouchedEntries.add(targets);
        inFlightBytes += (long) targets * Message.ENTRY_BYTES;
    }

    void onRouted(Queue source, long memoryBytes) {
        TouchedEntries.add(3); // the source entry, its record and the new one
        inFlightBytes += memoryBytes;
        if (isSaturated() || !jobs.hasTime()) {
            paused.put(source, memoryBytes);
            if (!running) {
                running = true;
                continueAfterAllLoops();
            }
        }
    }

    private boolean isSaturated() {
        return inFlightBytes > Math.min(MAX_IN_FLIGHT_BYTES, budget.budgetBytes() / BUDGET_DIVISOR);
    }

    private void continueAfterAllLoops() {
        tasks.loop().atIterationEnd(() -> tasks.afterAllLoops(() -> jobs.execute(() -> {
            inFlightBytes = 0;
            jobs.run(this);
        })));
    }

    @Override
    public boolean step() {
        Map.Entry<Queue, Long> next = paused.pollFirstEntry();
        inFlightBytes += next.getValue(); // the queue may route its next message only after a read
        resume.accept(next.getKey());
        running = !paused.isEmpty();
        if (running && isSaturated()) {
            continueAfterAllLoops();
            return false;
        }
        return running;
    }
}
