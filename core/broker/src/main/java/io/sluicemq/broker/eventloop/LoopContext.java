package io.sluicemq.broker.eventloop;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.DuplicateIdStore;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.resource.capacity.BlockedProducerGate;
import io.sluicemq.broker.resource.disk.JournalReserve;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import io.sluicemq.broker.resource.memory.ResourceAlarmMonitor;
import java.util.List;
import java.util.function.Function;

/**
 * Assembles the services of one event loop. Only the classes that wire others or visit all loops use it; any other class
 * takes the services that it needs.
 */
@LoopOwned
public record LoopContext(
        Loop loop, LoopQueues queues, LoopMetrics metrics, LoopMemoryTracker memory, LoopStorage storage,
        LoopTasks tasks, BlockedProducerGate.Listener gateListener) {

    /** @param journals attaches the loop to the journal; it must not use its argument before the journal starts */
    public static LoopContext create(Loop loop, List<? extends Loop> loops, MemoryBudget budget,
            DuplicateIdStore duplicateIds,
            JournalReserve reserve, BlockedProducerGate.Listener gateListener,
            ResourceAlarmMonitor.Observer alarmObserver, Function<LoopStorage, BrokerJournal> journals) {
        LoopCounters counters = new LoopCounters();
        LoopQueues queues = new LoopQueues();
        LoopMetrics metrics = new LoopMetrics(loop, loops.size(), counters);
        LoopMemoryTracker memory = budget.addLoop(
                loop, queues.all(), counters, new ResourceAlarmMonitor(loop, metrics.events(), alarmObserver));
        LoopStorage storage = new LoopStorage(memory, queues, counters, loops.size(), duplicateIds, reserve, journals);
        return new LoopContext(loop, queues, metrics, memory, storage, new LoopTasks(loop, loops, counters),
                gateListener);
    }

    public LoopCounters counters() {
        return metrics.counters();
    }

    public ResourceAlarmMonitor alarms() {
        return memory.alarms();
    }
}
