package io.sluicemq.broker.flow.deadletter;

import static io.sluicemq.broker.resource.container.DeadLetterWait.MAX_EXCESS;
import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RejectionDetails;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopQueues;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RecordReference;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.flow.Condition;
import io.sluicemq.broker.flow.MessageAdmissionRequest;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.observe.metrics.FailureLog;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.Charges;
import io.sluicemq.broker.resource.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.broker.settings.AddressFullPolicy;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Republishes messages, with their dead-letter events, through their queue's dead-letter exchange, in the order in which
 * they left the queue.
 *
 * <p>A full target blocks only later dead-lettered messages of the same source queue. A blocked message stays charged
 * to its source; where that would deadlock, some are {@linkplain #uncharge uncharged}.
 */
@LoopOwned
public final class DeadLetterPublisher {

    /** Per source queue, the most blocked messages that may be uncharged to admit others. */
    private static final int MAX_UNCHARGED = 64;
    /** An account that is exceeded by fewer messages may have given way in a cycle, and need not have been lowered. */
    private static final long CYCLE_EXCESS = 8;

    private static final ConnectionIdentity DELAYED_EXCHANGE = ConnectionIdentity.named("the delayed exchange");
    private static final String LENGTH_LIMITS = "the length limits of its targets";
    private static final boolean[] NOT_ADMITTED = {};

    /** An admitted message waiting for journal capacity. */
    private record PendingJournalWrite(DeadLetterRequest request, RoutingResult route) {}

    private final RoutingView host;
    private final LoopStorage storage;
    private final LoopQueues queues;
    private final LoopMemoryTracker memory;
    private final LoopMetrics metrics;
    private final SharedBodies bodies;
    private final DeadLetterRouter router;
    private final ArrayDeque<PendingJournalWrite> pendingWrites = new ArrayDeque<>();
    private final AdmissionController admission;
    private final GrowthAdmission growth;
    /** Has an entry while a queue has blocked or uncharged messages. */
    private final Map<Queue, SourceQueueState> byQueue = new IdentityHashMap<>(0);
    private final Map<Queue, Long> blockedBytes = new IdentityHashMap<>(0);
    private boolean sending;

    private static final class SourceQueueState {
        private int blockedCount;
        /** Messages uncharged to admit others. */
        private int replaced;
        /** The exchange or virtual host account that last blocked one of them, or null. */
        private @Nullable CapacityAccount aggregate;
    }

    /** @param routeWatchers counts the queues that start (1) or cease (-1) to need {@link #retryHeld} */
    public DeadLetterPublisher(
            RoutingView host, LoopTasks tasks, LoopStorage storage, LoopQueues queues, LoopMemoryTracker memory,
            LoopMetrics metrics, IntConsumer routeWatchers,
            BiPredicate<QueueSpec, String> createOnDemand,
            OverdueQueues overdueQueues) {
        this.bodies = new SharedBodies(storage, memory);
        this.host = host;
        this.storage = storage;
        this.queues = queues;
        this.memory = memory;
        this.metrics = metrics;
        this.admission = new AdmissionController(
                host, storage.loop(), metrics.counters(), memory, metrics.blockedNanos(),
                ConnectionIdentity.named("virtual host '" + host.name() + "'"), true);
        this.growth =
                new GrowthAdmission(host, storage, memory, admission, this::awaitsJournal, routeWatchers, this::resume);
        this.router = new DeadLetterRouter(host, tasks, memory, metrics, routeWatchers, createOnDemand, growth,
                new DueMessages(host, growth, overdueQueues), this);
    }

    public DeadLetterSink sinkFor(Queue queue) {
        return new DeadLetterSink() {
            @Override
            public boolean deadLetter(
                    Message message, DeadLetterEvent.Reason reason, RejectionDetails rejection, long position,
                    int portion,
                    @Nullable Completion completion) {
                // A dead letter that another one causes waits for a later task, so that chains do not recurse.
                return !sending && isReady()
                        && send(new SourceMessage(queue, message, reason, rejection, position, portion, completion));
            }

            @Override
            public boolean isReady() {
                return !isPaused() && router.heldCount(queue) < HeldDeadLetters.MAX_MESSAGES;
            }

            @Override
            public boolean isPaused() {
                return router.isPaused(queue);
            }

            @Override
            public boolean hasBlockedDeadLetters() {
                return !pendingWrites.isEmpty() || !admission.blockedRequests(queue).isEmpty();
            }

            @Override
            public int blockedDeadLetters() {
                return router.heldCount(queue) + (admission.isIdle() ? 0 : admission.blockedRequests(queue).size());
            }

            @Override
            public @Nullable String heldCause() {
                return router.heldCause(queue) instanceof String cause
                        ? cause
                        : queue.alarm().waits().stream().filter(each -> each.cause() == Cause.LENGTH_LIMIT).findFirst()
                                .map(DeadLetterWait::describeTarget).orElse(null);
            }

            @Override
            public List<Message> blockedMessages() {
                return admission.blockedRequests(queue).stream()
                        .map(each -> ((DeadLetterRequest) each).source.message()).toList();
            }

            @Override
            public long blockedDeadLetterBytes() {
                return router.heldBytes(queue) + blockedBytes.getOrDefault(queue, 0L);
            }

            @Override
            public boolean releaseDeadLetterCapacity(long bytes) {
                return uncharge(queue, queue.account(), bytes) > 0;
            }
        };
    }

    private boolean send(SourceMessage source) {
        source.message().retainBody(); // the source may be uncharged before the target has the message
        sending = true;
        try {
            boolean taken = router.add(source);
            if (!taken) {
                source.message().releaseBody();
            }
            return taken;
        } finally {
            sending = false;
        }
    }

    private void resume(Queue queue) {
        router.resume(queue);
    }

    /** Retries the held dead letters after a change of routes or address settings. */
    public void retryHeld() {
        router.retryAll();
        growth.onRoutesChanged();
    }

    public AdmissionController admission() {
        return admission;
    }

    /**
     * Stops charging blocked messages to their source queue and returns the bytes freed. At most {@link #MAX_UNCHARGED}
     * are uncharged to admit others; the excess over a lowered limit is uncharged too, as nothing replaces it.
     *
     * @param full the account that needs capacity: the queue's, or another that its messages are charged to
     */
    private long uncharge(Queue queue, CapacityAccount full, long bytes) {
        long freed = 0;
        for (AdmissionRequest each : admission.blockedRequests(queue)) {
            boolean exceeds = ((DeadLetterRequest) each).isExcessIn(full);
            if (!exceeds && (freed >= bytes || isUnchargeLimitReached(queue))) {
                break;
            }
            freed += ((DeadLetterRequest) each).uncharge(!exceeds);
        }
        return freed;
    }

    private boolean isUnchargeLimitReached(Queue queue) {
        SourceQueueState state = byQueue.get(queue);
        return state != null && state.replaced >= MAX_UNCHARGED;
    }

    private SourceQueueState state(Queue queue) {
        return byQueue.computeIfAbsent(queue, q -> new SourceQueueState());
    }

    public boolean awaitsJournal() {
        return !pendingWrites.isEmpty();
    }

    public void onJournalCapacity() {
        if (pendingWrites.isEmpty()) {
            return;
        }
        while (!pendingWrites.isEmpty()) {
            PendingJournalWrite next = pendingWrites.peek();
            if (!next.request().enqueue(next.route())) {
                return;
            }
            pendingWrites.poll();
            memory.release(next.request().message().memoryBytes());
        }
        growth.onJournalCapacity();
        for (Queue queue : queues.all().toArray(Queue[]::new)) {
            queue.onDeadLettersUnblocked();
        }
    }

    /** @param promised the targets that have promised capacity under their length limit; null for at most once */
    void submit(SourceMessage source, Message deadLetter, List<QueueProxy> targets,
            @Nullable List<QueueProxy> promised) {
        recordDeadLetter(source, deadLetter, targets);
        Message stored = bodies.share(source, deadLetter, targets);
        QueueProxy[] queues = targets.toArray(QueueProxy[]::new);
        DueGrowth due =
                source.queue().kind().disposal().isDelayed() ? new DueGrowth(host, source, stored, queues) : null;
        admission.submit(new DeadLetterRequest(source, stored, queues, promised, due), source.queue());
    }

    void recordDeadLetter(SourceMessage source, Message deadLetter, List<QueueProxy> targets) {
        if (!source.queue().kind().disposal().passesOn()) {
            FailureLog log = source.queue().failures();
            log.onDeadLettered(deadLetter.deaths().getFirst());
            for (int i = 0; i < Math.min(targets.size(), FailureLog.MAX_EDGES); i++) {
                log.onTarget(targets.get(i).queue().name(), source.reason());
            }
            if (targets.isEmpty()) {
                log.onUnroutable(deadLetter.exchange(), deadLetter.routingKey(), true);
            }
        }
        host.observer(storage.loop()).onDeadLettered(
                source.queue(), source.message().historyId(), deadLetter, targets.toArray(QueueProxy[]::new));
    }

    void drop(SourceMessage source) {
        metrics.counters().addDropped(RemovalReason.of(source.reason()));
        removeSource(source, source.charged());
    }

    /** Removes a due message of a delayed exchange that has no queue to go to. */
    void dropUnrouted(SourceMessage source, Message due) {
        metrics.onUnrouted(host.name(), DELAYED_EXCHANGE, due);
        removeSource(source, source.charged());
    }

    private final class DeadLetterRequest extends MessageAdmissionRequest {

        private final SourceMessage source;
        /** Null unless it is a due message of a delayed exchange. */
        private final @Nullable DueGrowth due;
        private @Nullable List<QueueProxy> promised;
        /** Null unless it has given up its promises to wait, and must obtain them again once it has capacity. */
        private @Nullable LengthPromises renewal;
        /** Null until it has waited for an address without a predecessor. */
        private @Nullable AddressWaits waits;
        private boolean[] reserved = NOT_ADMITTED;
        private boolean uncharged;
        private boolean replaced;
        private boolean wasBlocked;
        /** Its part of the source queue's blocked bytes. */
        private long countedBytes;
        /** The full account for which the request has been {@linkplain #declines declined}, or null. */
        private @Nullable CapacityAccount bypassed;

        DeadLetterRequest(SourceMessage source, Message message, QueueProxy[] targets,
                @Nullable List<QueueProxy> promised, @Nullable DueGrowth due) {
            super(metrics.counters(), message, targets,
                    due == null ? MulticastAccounts.of(host, message) : due.accounts());
            this.due = due;
            this.source = source;
            this.promised = promised;
            this.uncharged = !source.charged();
        }

        @Override
        protected boolean alwaysBlocks() {
            return promised != null;
        }

        @Override
        protected @Nullable CapacityAccount deferredIn() {
            QueueKind.Disposal disposal = source.queue().kind().disposal();
            return disposal.passesOn() && disposal != QueueKind.Disposal.ROUTE ? source.queue().account() : null;
        }

        @Override
        protected @Nullable CapacityOverdraft overdraft() {
            return due != null ? due : waits;
        }

        @Override
        protected @Nullable CapacityAccount reserve(Loop here, CapacityAccount.@Nullable Grant pool) {
            if (waits != null) {
                waits.end();
            }
            if (due != null) {
                due.onAttempt();
            }
            return super.reserve(here, pool);
        }

        @Override
        protected void onAwaitCapacity(CapacityAccount full) {
            if (waits == null) {
                waits = new AddressWaits(source.queue(), () -> admission.restart(this));
            }
            waits.begin(full, targets(), due == null && mayPassInCycle(full));
        }

        private boolean mayPassInCycle(CapacityAccount full) {
            return switch (full.kind()) {
                // At most once, uncharging moves the cycle, until dead letters from outside have used up the allowance.
                case QUEUE -> alwaysBlocks() || state(source.queue()).replaced >= MAX_UNCHARGED / 2;
                // The copies for a queue outside the cycle would otherwise accumulate.
                case EXCHANGE, TOPIC -> targets().length == 1
                        || !full.isExceededBy(MAX_EXCESS * exchangeBytes(full), MAX_EXCESS);
                case VIRTUAL_HOST -> false;
            };
        }

        @Override
        protected @Nullable BlockedReason blockingAlarm() {
            return renewal != null && renewal.isWaiting()
                    ? new BlockedReason("", host.name(), LENGTH_LIMITS, UncooperativeProducerAction.PAUSE)
                    : null;
        }

        @Override
        protected @Nullable String pendingWork(Condition condition) {
            return condition == Condition.LENGTH_PROMISE && renewal != null ? LENGTH_LIMITS : null;
        }

        @Override
        protected void startWork(Condition condition, Runnable done) {
            List<QueueProxy> limited = LengthPromises.limitedOf(List.of(targets()));
            Runnable onPromised = () -> {
                promised = limited;
                renewal = null;
                done.run();
            };
            storage.loop().execute(() -> requireNonNull(renewal).request(message(), limited,
                    !source.bypassesFullTargets(), onPromised, full -> onLengthLimit(full, done)));
        }

        private void onLengthLimit(QueueProxy full, Runnable done) {
            if (source.bypassesFullTargets()) {
                bypassed = full.queue().account();
                admission.abandon(this, new BrokerError.Unavailable(LENGTH_LIMITS));
            } else {
                admission.releaseCapacity(this);
                done.run();
            }
        }

        /** A shared account does not drop a due message, because the message itself may be what fills it. */
        @Override
        protected boolean mayBeDroppedBy(CapacityAccount full) {
            return super.mayBeDroppedBy(full) || due != null && full.kind() == CapacityAccount.Kind.QUEUE;
        }

        @Override
        protected boolean declines(CapacityAccount full) {
            boolean bypasses = full.kind() == CapacityAccount.Kind.QUEUE
                    ? source.bypassesFullTargets() && policy(full) != AddressFullPolicy.DROP
                    : DueMessages.bypassesLimits(source);
            bypassed = bypasses ? full : null;
            return bypasses;
        }

        /** Whether the source counts in an account whose limit was lowered. Uncharging others would admit producers. */
        boolean isExcessIn(CapacityAccount full) {
            ExchangeUsageCharge held = Charges.find(source.message().charge(), ExchangeUsageCharge.class);
            return full.isExceededBy(CYCLE_EXCESS * source.message().sizeBytes(), CYCLE_EXCESS)
                    && (!full.kind().isMulticast() || held != null && held.account() == full);
        }

        /** Returns the bytes freed in the source queue, or 0 if already uncharged. */
        long uncharge(boolean forAnother) {
            if (uncharged || source.queue().kind().disposal().passesOn()) {
                return 0;
            }
            uncharged = true;
            replaced = forAnother;
            if (countedBytes > 0) {
                resumeSource(); // breaking the deadlock may require uncharging the messages behind this one too
            }
            state(source.queue()).replaced += forAnother ? 1 : 0;
            source.queue().onDeadLettered(source.message());
            return source.message().sizeBytes();
        }

        @Override
        protected void onBlocked(@Nullable CapacityAccount account) {
            wasBlocked = true;
            if (promised != null && !promised.isEmpty()) {
                LengthPromises.withdraw(storage.loop(), message(), promised);
                promised = List.of();
                renewal = new LengthPromises(source.queue(), () -> admission.restart(this));
            }
            if (!uncharged) {
                countBlockedBytes();
            }
            state(source.queue()).blockedCount++;
            recheckSourceGate();
            if (account != null) {
                tryFreeCapacity(account);
            }
        }

        /** A shared account may be full of the very messages being dead-lettered, so uncharge them. */
        @Override
        protected boolean tryFreeCapacity(CapacityAccount full) {
            if (full.kind() == CapacityAccount.Kind.QUEUE || due != null) {
                return false;
            }
            state(source.queue()).aggregate = full;
            long freed = DeadLetterPublisher.this.uncharge(source.queue(), full, Long.MAX_VALUE);
            boolean exceeds = isExcessIn(full);
            if (exceeds || !isUnchargeLimitReached(source.queue())) {
                freed += uncharge(!exceeds); // this request may not be in the wait queue yet
            }
            return freed > 0;
        }

        /** Finishing this request may allow the next blocked one to be uncharged. */
        private void unchargeNext() {
            SourceQueueState others = byQueue.get(source.queue());
            if (others == null) {
                return;
            }
            others.blockedCount -= wasBlocked ? 1 : 0;
            others.replaced -= replaced ? 1 : 0;
            if (others.blockedCount == 0) {
                byQueue.remove(source.queue());
            } else if (others.aggregate != null) {
                DeadLetterPublisher.this.uncharge(source.queue(), others.aggregate, Long.MAX_VALUE);
            }
        }

        /** Other messages can now be uncharged, which may unblock dead-lettering into the source queue. */
        private void recheckSourceGate() {
            source.queue().account().gate().scheduleGrants();
        }

        @Override
        protected void onAdmitted() {
            QueueProxy[] targets = targets();
            host.observer(storage.loop()).onDropped(message().historyId(), routed(), targets);
            withdrawFromDropped();
            if (targets.length == 0) {
                finish();
                return;
            }
            // A deletion that unblocked this request is visible here, although the target may be on another loop.
            if (alwaysBlocks() && Arrays.stream(targets).anyMatch(target -> target.queue().isRemoved())) {
                release(storage.loop(), null);
                router.reroute(abandon());
                return;
            }
            metrics.counters().add(Counter.DEAD_LETTERED,
                    source.queue().kind().disposal().passesOn() ? 0 : 1);
            source.queue().alarm().onDeadLetterAdmitted();
            reserved = takeReserved();
            if (due != null) {
                due.onAdmitted(message());
            }
            RoutingResult route = RoutingResult.of(targets);
            route.fanOut(message(), 0, memory);
            if (route.persistsAll()) {
                message().makeDurable();
            }
            boolean follows = !pendingWrites.isEmpty()
                    && (route.isJournaled(message().durable()) || blockedBytes.containsKey(source.queue()));
            if (follows || !enqueue(route)) {
                pendingWrites.add(new PendingJournalWrite(this, route));
                countBlockedBytes();
                memory.charge(message().memoryBytes());
            }
        }

        private void withdrawFromDropped() {
            if (promised != null && targets().length < routed().length) {
                Set<QueueProxy> kept = Set.of(targets());
                LengthPromises.withdraw(storage.loop(), message(),
                        promised.stream().filter(each -> !kept.contains(each)).toList());
                promised = promised.stream().filter(kept::contains).toList();
            }
        }

        /** Enqueues the message and removes its source; returns false if the journal has no capacity. */
        boolean enqueue(RoutingResult admitted) {
            Message message = message();
            RoutingResult route = admitted.plus(host.lateSubscribers(message, routed()));
            long position = BrokerJournal.NONE;
            int portion = 0;
            QueueProxy tap = host.observer(storage.loop()).tapFor(message, route.size());
            if (route.isJournaled(message.durable())) {
                position = storage.journal().append(message,
                        RecordReference.queueIds(route.journaledIds(message.durable()), tap), source.removal());
                if (position == BrokerJournal.NONE) {
                    return false;
                }
                portion = storage.journal().lastPortion();
            } else {
                message.published(storage.loop().currentTimeMillis());
            }
            host.observer(storage.loop()).onStored(tap, message, position, portion);
            route.fanOut(message, admitted.size(), memory);
            for (int i = 0; i < route.size(); i++) {
                QueueProxy target = route.targets()[i];
                if (promised != null && i < reserved.length) {
                    target.enqueuePromised(storage, message, position, portion, reserved[i]);
                } else {
                    target.enqueue(storage, message, position, portion, i < reserved.length && reserved[i], null, null);
                }
            }
            finish();
            return true;
        }

        private void countBlockedBytes() {
            if (countedBytes == 0) {
                countedBytes = message().memoryBytes();
                blockedBytes.merge(source.queue(), countedBytes, Long::sum);
            }
        }

        private void finish() {
            removeSource(source, !uncharged);
            end();
        }

        /** Ends the request and returns its source for another attempt. */
        private SourceMessage abandon() {
            LengthPromises.withdraw(storage.loop(), message(), requireNonNull(promised));
            SourceMessage kept = uncharged ? source.uncharged() : source;
            end();
            return kept;
        }

        private void end() {
            message().releaseBody();
            uncharged = true; // the request briefly remains in the wait queue
            unchargeNext();
            if (wasBlocked) {
                recheckSourceGate();
            }
            if (wasBlocked || countedBytes > 0) {
                resumeSource();
            }
        }

        private void resumeSource() {
            if (countedBytes > 0 && blockedBytes.merge(source.queue(), -countedBytes, Long::sum) == 0) {
                blockedBytes.remove(source.queue());
            }
            countedBytes = 0;
            storage.loop().atIterationEnd(source.queue()::onDeadLettersUnblocked);
        }

        @Override
        protected void onRejected(BrokerError error) {
            if (bypassed != null) {
                SourceMessage kept = abandon();
                router.reroute(Arrays.stream(targets()).filter(each -> each.queue().account() == bypassed).findAny()
                        .map(kept::withFull).orElseGet(kept::withLimitReached));
                return;
            }
            if (alwaysBlocks()) {
                router.hold(abandon(), host.table(), "a message exceeds the size limit of its target address");
                return;
            }
            metrics.counters().addDropped(RemovalReason.of(source.reason()));
            host.observer(storage.loop()).onRefused(message().historyId(), error);
            finish();
        }

        @Override
        protected void onCancelled() {
            throw new IllegalStateException("a dead-letter admission request must not be cancelled");
        }
    }

    private void removeSource(SourceMessage source, boolean counted) {
        source.message().releaseBody();
        if (counted) {
            source.queue().onDeadLettered(source.message());
        }
        if (source.position() != BrokerJournal.NONE) {
            long position = source.queue().persistence().completeDeadLetter(source.position());
            source.queue().journal().recordRemoval(position, source.portion(), source.completion());
        } else if (source.completion() != null) {
            source.completion().succeed(storage.loop());
        }
    }
}
