package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import io.sluicemq.broker.resource.container.QueueDiskState;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a dead letter may add to what its targets hold. One that needs more memory or disk space than its
 * original frees waits while a target is at its share or congested. The message then stays in its source, where it can be
 * paged out, and a request without content waits for it in the {@link AdmissionController}.
 *
 * <p>Two exceptions prevent deadlocks, and each ends before it can stop another holder. An empty target accepts a dead
 * letter, because no consumer could make room in it. A queue does not wait for a queue that waits for it in turn.
 *
 * <p>A due message of a delayed exchange waits only for the journal. It moves to the overdue queues of such targets, which
 * have the same holder as its source, and waits there.
 */
@LoopOwned
final class GrowthAdmission {

    private final RoutingView host;
    private final LoopStorage storage;
    private final LoopMemoryTracker memory;
    private final AdmissionController admission;
    private final BooleanSupplier awaitsJournal;
    private final IntConsumer routeWatchers;
    private final RouteRetries retries;
    private final Consumer<Queue> resume;
    private final Runnable retryAll;
    private final Map<Queue, GrowthRequest> waiting = new LinkedHashMap<>(0);

    /**
     * @param awaitsJournal whether an admitted dead letter waits for the journal; {@link #onJournalCapacity} must follow
     * @param resume makes a queue offer its next dead letter again
     */
    GrowthAdmission(RoutingView host, LoopStorage storage, LoopMemoryTracker memory, AdmissionController admission,
            BooleanSupplier awaitsJournal, IntConsumer routeWatchers, RouteRetries retries, Consumer<Queue> resume) {
        this.host = host;
        this.storage = storage;
        this.memory = memory;
        this.admission = admission;
        this.awaitsJournal = awaitsJournal;
        this.routeWatchers = routeWatchers;
        this.retries = retries;
        this.resume = resume;
        this.retryAll = admission::retryBlocked;
    }

    boolean isWaiting(Queue source) {
        return !waiting.isEmpty() && waiting.containsKey(source);
    }

    /** Returns false if the dead letter must wait. Its queue is resumed when it may have to wait no longer. */
    boolean tryAdmit(SourceMessage source, Message deadLetter, List<QueueProxy> targets,
            RoutingTable<QueueProxy> table) {
        Queue queue = source.queue();
        boolean persistent = deadLetter.durable();
        boolean journaled = false;
        boolean obstructed = false;
        for (QueueProxy target : targets) {
            persistent |= target.queue().store().persistsAll();
        }
        for (QueueProxy target : targets) {
            journaled |= target.queue().journals(persistent);
            obstructed |= !source.bypassesFullTargets() && causeIn(target.queue(), persistent) != null;
        }
        obstructed |= journaled && isJournalShort();
        if (!obstructed || !grows(source, deadLetter, targets.size(), journaled)) {
            return true;
        }
        GrowthRequest request = new GrowthRequest(queue, source.bypassesFullTargets() ? List.of() : targets, persistent,
                journaled, table);
        routeWatchers.accept(1); // before the request compares the tables, so that it misses no change
        admission.submit(request, request);
        return !isWaiting(queue);
    }

    /** A record or an array that other queues share is not freed with one of them. */
    private static boolean grows(SourceMessage source, Message deadLetter, int targets, boolean journaled) {
        if (targets > 1 || journaled != source.portion() > 0) {
            return true;
        }
        return journaled
                ? MessageRecord.length(deadLetter, MessageRecord.names(deadLetter), 1) + TransferSource.BYTES
                        > source.portion()
                : source.message().isFannedOut() || deadLetter.memoryBytes() > source.message().memoryBytes();
    }

    /** Returns whether a persistent message would have to wait for the target. */
    boolean isObstructed(Queue target) {
        return causeIn(target, true) != null;
    }

    private @Nullable Cause causeIn(Queue target, boolean persistent) {
        QueueDiskState disk = target.disk();
        if (disk.blocks(target.journals(persistent)) && storage.disk().limitsNetGrowth(disk)) {
            return Cause.DISK;
        }
        return target.alarm().blocksProducers() ? Cause.MEMORY : target.alarm().isCongested() ? Cause.CONGESTION : null;
    }

    private boolean isJournalShort() {
        return awaitsJournal.getAsBoolean() || storage.disk().awaitsReclaim();
    }

    private boolean isAtCeiling(Queue target, Cause cause) {
        return cause == Cause.DISK && target.disk().isUserLimited()
                || target.alarm().blocksProducers() && memory.holders().stopsCycles();
    }

    void onJournalCapacity() {
        if (!waiting.isEmpty()) {
            retryAll.run();
        }
    }

    /** Routes the waiting dead letters again. */
    void onRoutesChanged() {
        waiting.values().forEach(retries::schedule);
    }

    /** Equal for one source and target, so that the target keeps one waiter however often the source retries. */
    private record CongestionWaiter(GrowthAdmission owner, Queue source, Loop targetLoop) implements Runnable {
        @Override
        public void run() {
            targetLoop.send(source.loop(), () -> source.loop().execute(() -> {
                if (owner.waiting.get(source) instanceof GrowthRequest request) {
                    owner.admission.cancel(request);
                }
            }));
        }
    }

    /** Reserves no capacity: the dead letter is routed again afterwards, and then does so itself. */
    private final class GrowthRequest extends AdmissionRequest implements DeadLetterWait.Waiter, RouteRetries.Retry {

        private final Queue source;
        private final List<QueueProxy> route;
        private final boolean persistent;
        private final boolean journaled;
        private final RoutingTable<QueueProxy> table;

        GrowthRequest(Queue source, List<QueueProxy> route, boolean persistent, boolean journaled,
                RoutingTable<QueueProxy> table) {
            super(new QueueProxy[0]);
            this.source = source;
            this.route = route;
            this.persistent = persistent;
            this.journaled = journaled;
            this.table = table;
        }

        @Override
        protected @Nullable BlockedReason blockingAlarm() {
            for (QueueProxy target : route) {
                if (waitFor(target) instanceof DeadLetterWait wait) {
                    return blockedBy(wait.describe(source));
                }
            }
            source.alarm().endWaits(this);
            if (!journaled || !isJournalShort()) {
                return null;
            }
            memory.alarms().onNextChange(retryAll);
            return blockedBy("the journal has no capacity");
        }

        private @Nullable DeadLetterWait waitFor(QueueProxy target) {
            if (!(causeIn(target.queue(), persistent) instanceof Cause cause)) {
                return null;
            }
            DeadLetterWait wait = new DeadLetterWait(this, target.queue(), cause, !isAtCeiling(target.queue(), cause));
            source.alarm().endWaits(this);
            source.alarm().addWaits(List.of(wait));
            // At the ceiling, the attempt makes another limit of the cycle give way.
            if (wait.mayGiveWay() ? wait.closesCycle(source) : wait.tryPass(source)) {
                return null;
            }
            memory.alarms().onNextChange(retryAll);
            if (cause == Cause.CONGESTION) {
                Runnable waiter = new CongestionWaiter(GrowthAdmission.this, source, target.queue().loop());
                target.run(source.loop(), () -> target.queue().afterCongestion(waiter));
            }
            return wait;
        }

        @Override
        public void onCycleClosed() {
            source.loop().execute(() -> admission.restart(this));
        }

        private BlockedReason blockedBy(String limit) {
            return new BlockedReason("", host.name(), limit, UncooperativeProducerAction.PAUSE);
        }

        @Override
        protected void onBlocked(@Nullable CapacityAccount full) {
            waiting.put(source, this);
            if (table != host.table()) {
                source.loop().execute(() -> admission.cancel(this));
            }
        }

        @Override
        protected void onAdmitted() {
            source.alarm().endWaits(this);
            routeWatchers.accept(-1);
            retries.cancel(this);
            if (waiting.remove(source, this)) {
                source.loop().execute(() -> resume.accept(source));
            }
        }

        @Override
        public void routeAgain() {
            // The removal comes first, so that the queue resumes in this turn and not in a task of its own.
            if (waiting.remove(source, this)) {
                admission.cancel(this);
                resume.accept(source);
            }
        }

        @Override
        protected void onCancelled() {
            onAdmitted();
        }

        @Override
        protected void onRejected(BrokerError error) {
            throw new IllegalStateException("a request without targets was rejected: " + error);
        }

        @Override
        public int publishes() {
            return 0;
        }

        @Override
        protected List<Message> routedMessages() {
            return List.of();
        }

        @Override
        protected long bytes(int target) {
            return 0;
        }

        @Override
        protected long messages(int target) {
            return 0;
        }

        @Override
        protected long exchangeBytes(CapacityAccount exchange) {
            return 0;
        }

        @Override
        public long exchangeMessages(CapacityAccount exchange) {
            return 0;
        }

        @Override
        protected void onDropped(int target, CapacityAccount full) {
            throw new IllegalStateException("the request has no targets");
        }

        @Override
        protected QueueProxy[] onDropped(CapacityAccount exchange) {
            return targets();
        }

        @Override
        public String toString() {
            return source.toString();
        }
    }
}
