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
public final class LoopContext {

    private final Loop loop;
    private final LoopQueues queues = new LoopQueues();
    private final LoopMetrics metrics;
    private final LoopMemoryTracker memory;
    private final LoopStorage storage;
    private final LoopTasks tasks;
    private final BlockedProducerGate.Listener gateListener;

    /** @param journals attaches the loop to the journal; it must not use its argument before the journal starts */
    public LoopContext(Loop loop, List<? extends Loop> loops, MemoryBudget budget, DuplicateIdStore duplicateIds,
            JournalReserve reserve, BlockedProducerGate.Listener gateListener,
            ResourceAlarmMonitor.Observer alarmObserver, Function<LoopStorage, BrokerJournal> journals) {
        LoopCounters counters = new LoopCounters();
        this.loop = loop;
        this.gateListener = gateListener;
        this.metrics = new LoopMetrics(loop, loops.size(), counters);
        this.memory = budget.addLoop(
                loop, queues.all(), counters, new ResourceAlarmMonitor(loop, metrics.events(), alarmObserver));
        this.storage = new LoopStorage(memory, queues, counters, loops.size(), duplicateIds, reserve, journals);
        this.tasks = new LoopTasks(loop, loops, counters);
    }

    public Loop loop() {
        return loop;
    }

    public LoopQueues queues() {
        return queues;
    }

    public LoopMetrics metrics() {
        return metrics;
    }

    public LoopMemoryTracker memory() {
        return memory;
    }

    public LoopStorage storage() {
        return storage;
    }

    public LoopTasks tasks() {
        return tasks;
    }

    public BlockedProducerGate.Listener gateListener() {
        return gateListener;
    }

    public LoopCounters counters() {
        return metrics.counters();
    }

    public ResourceAlarmMonitor alarms() {
        return memory.alarms();
    }
}
