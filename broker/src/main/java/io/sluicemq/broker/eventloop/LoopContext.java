package io.sluicemq.broker.eventloop;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler;
import io.sluicemq.base.WorkScheduler;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.DuplicateIdStore;
import io.sluicemq.broker.journal.body.LoopBodyStore;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.BlockedProducerGate;
import io.sluicemq.broker.resource.disk.JournalReserve;
import io.sluicemq.broker.resource.disk.LoopDiskTracker;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.resource.memory.MemoryBudget;
import io.sluicemq.broker.resource.memory.ResourceAlarmMonitor;
import io.sluicemq.store.JournalState;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Assembles the services of one event loop. A class that needs only one or two of them takes those instead. */
@LoopOwned
public final class LoopContext {

    private final Loop loop;
    private final LoopCounters counters = new LoopCounters();
    private final LoopMetrics metrics;
    private final ResourceAlarmMonitor alarms;
    private final LoopMemoryTracker memory;
    private final LoopDiskTracker disk;
    private final LoopBodyStore bodies;
    private final JournalBackpressure journalBackpressure;
    private final CrossLoopBackpressure crossLoop;
    private final PeriodicTaskScheduler periodicTasks;
    private final WorkScheduler matching;
    private final LoopTimeScheduler time;
    private final BlockedProducerGate.Listener gateListener;
    /** Shared by all loops. */
    private final DuplicateIdStore duplicateIds;
    private final JournalReserve reserve;

    /** This loop's queues of all virtual hosts, oldest first. */
    private final Set<Queue> queues = new LinkedHashSet<>();

    /** The same queues by id. */
    private final Map<Long, Queue> queuesById = new HashMap<>();

    private final List<? extends Loop> loops;

    /** The tasks that have yielded. */
    private final Set<SlicedTask> slicedTasks = new LinkedHashSet<>();

    private final BrokerJournal journal;

    /** @param journals attaches the loop to the journal; it must not use the context before the journal starts */
    public LoopContext(Loop loop, List<? extends Loop> loops, MemoryBudget budget, DuplicateIdStore duplicateIds,
            JournalReserve reserve, BlockedProducerGate.Listener gateListener,
            ResourceAlarmMonitor.Observer alarmObserver, Function<LoopContext, BrokerJournal> journals) {
        this.gateListener = gateListener;
        this.duplicateIds = duplicateIds;
        this.reserve = reserve;
        this.loop = loop;
        this.loops = loops;
        this.metrics = new LoopMetrics(loop, loops.size(), counters);
        this.alarms = new ResourceAlarmMonitor(loop, metrics.events(), alarmObserver);
        this.memory = budget.addLoop(loop, queues, counters, alarms);
        this.journal = journals.apply(this);
        this.disk = new LoopDiskTracker(loop, queues, journal, this::onDiskSharesChanged);
        memory.onUsageChanged(disk::onUsageChanged);
        this.bodies = new LoopBodyStore(loop, counters, memory, journal, this::whenDurable);
        this.journalBackpressure = new JournalBackpressure(alarms);
        this.crossLoop = new CrossLoopBackpressure(loop, loops.size(), journalBackpressure);
        this.periodicTasks = new PeriodicTaskScheduler(loop, counters);
        this.matching = new WorkScheduler(loop);
        this.time = loop.timeScheduler();
    }

    public Loop loop() {
        return loop;
    }

    public LoopCounters counters() {
        return counters;
    }

    public LoopMetrics metrics() {
        return metrics;
    }

    public ResourceAlarmMonitor alarms() {
        return alarms;
    }

    public LoopMemoryTracker memory() {
        return memory;
    }

    public LoopDiskTracker disk() {
        return disk;
    }

    public LoopBodyStore bodies() {
        return bodies;
    }

    public JournalBackpressure journalBackpressure() {
        return journalBackpressure;
    }

    public CrossLoopBackpressure crossLoop() {
        return crossLoop;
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

    public BlockedProducerGate.Listener gateListener() {
        return gateListener;
    }

    public DuplicateIdStore duplicateIds() {
        return duplicateIds;
    }

    public JournalReserve reserve() {
        return reserve;
    }

    public Set<Queue> queues() {
        return queues;
    }

    public Map<Long, Queue> queuesById() {
        return queuesById;
    }

    public List<? extends Loop> loops() {
        return loops;
    }

    Set<SlicedTask> slicedTasks() {
        return slicedTasks;
    }

    public BrokerJournal journal() {
        return journal;
    }

    /** Runs {@code task} when this loop's changes so far are durable. */
    public void whenDurable(Runnable task) {
        // The journal releases the initial count.
        journal.awaitAll(new Completion(loop) {
            @Override
            protected void complete(@Nullable BrokerError error) {
                task.run();
            }
        });
    }

    /** Runs {@code task} when the records that this loop has appended precede whatever any loop appends next. */
    public void whenAppended(Runnable task) {
        if (journal.hasBufferedRecords()) {
            whenDurable(task);
        } else {
            task.run();
        }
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

    public void onJournalCapacity() {
        journalBackpressure.retry();
        memory.pageOuts().onJournalCapacity();
        bodies.resumeWriters();
        crossLoop.resumeIfCaughtUp();
    }

    private void onDiskSharesChanged(boolean anyLimited) {
        if (anyLimited && !alarms.hasAnyDiskAlarm() && loop.index() == 0) {
            memory.budget().logDiskHolders();
        }
        alarms.diskShareAlarm(anyLimited);
        bodies.onDiskSharesChanged();
        journalBackpressure.notifyListeners(); // queues may page out again
    }

    public void onJournalState(JournalState state) {
        alarms.diskAlarm(state.kind() == JournalState.Kind.OPEN ? "" : state.reason(), state.isFinal());
        if (state.kind() == JournalState.Kind.FULL && loop.index() == 0) {
            memory.budget().logDiskHolders();
        }
        bodies.onJournalState(state);
        journalBackpressure.releaseUnjournaled();
        journalBackpressure.notifyListeners(); // an import must fail on a full disk, because it occupies the space
        if (state.isFinal()) {
            onJournalCapacity(); // capacity will never return, so let waiting operations fail
        }
        // The alarm now blocks paused producers instead; unlike a read pause, it lets acknowledgements through.
        crossLoop.resumeIfCaughtUp();
    }
}
