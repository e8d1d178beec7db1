package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.Completion;
import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RejectionDetails;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopQueues;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.LoopTasks;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.AdmissionRequest;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.observe.metrics.FailureLog;
import io.sluicemq.broker.observe.metrics.LoopMetrics;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.context.DeadLetterSink;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.DeadLetterWait;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import java.util.ArrayDeque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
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

    private static final ConnectionIdentity DELAYED_EXCHANGE = ConnectionIdentity.named("the delayed exchange");

    /** An admitted message waiting for journal capacity. */
    private record PendingJournalWrite(DeadLetterRequest request, RoutingResult route, int chargedBytes) {}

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
    private final DeadLetterRequest.Context context;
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
        RouteRetries retries = new RouteRetries(tasks.matching());
        this.growth = new GrowthAdmission(host, storage, memory, admission, this::awaitsJournal, routeWatchers, retries,
                this::resume);
        this.router = new DeadLetterRouter(host, tasks, memory, metrics, routeWatchers, createOnDemand, growth,
                new DueMessages(host, growth, overdueQueues), retries, this);
        this.context = new DeadLetterRequest.Context(host, storage, memory, metrics, admission, router, this);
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
                        .map(each -> ((DeadLetterRequest) each).original()).toList();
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

    /** Uncharges the queue's blocked messages for a full exchange or virtual host, now and as earlier ones end. */
    long unchargeFor(Queue queue, CapacityAccount aggregate) {
        state(queue).aggregate = aggregate;
        return uncharge(queue, aggregate, Long.MAX_VALUE);
    }

    void onUncharged(Queue queue, boolean forAnother) {
        state(queue).replaced += forAnother ? 1 : 0;
    }

    void onBlocked(Queue queue) {
        state(queue).blockedCount++;
    }

    /** The end of a request may allow the next blocked one to be uncharged. */
    void onEnded(Queue queue, boolean wasBlocked, boolean replaced) {
        SourceQueueState others = byQueue.get(queue);
        if (others == null) {
            return;
        }
        others.blockedCount -= wasBlocked ? 1 : 0;
        others.replaced -= replaced ? 1 : 0;
        if (others.blockedCount == 0) {
            byQueue.remove(queue);
        } else if (others.aggregate != null) {
            uncharge(queue, others.aggregate, Long.MAX_VALUE);
        }
    }

    void addBlockedBytes(Queue queue, long delta) {
        if (blockedBytes.merge(queue, delta, Long::sum) == 0) {
            blockedBytes.remove(queue);
        }
    }

    /** Whether the rest of the queue's allowance may be used up while a dead letter waits. */
    boolean hasUnchargedMany(Queue queue) {
        return state(queue).replaced >= MAX_UNCHARGED / 2;
    }

    boolean isUnchargeLimitReached(Queue queue) {
        SourceQueueState state = byQueue.get(queue);
        return state != null && state.replaced >= MAX_UNCHARGED;
    }

    private SourceQueueState state(Queue queue) {
        return byQueue.computeIfAbsent(queue, q -> new SourceQueueState());
    }

    public boolean awaitsJournal() {
        return !pendingWrites.isEmpty();
    }

    /** Whether an admitted message would overtake those that wait for the journal. */
    boolean mustFollowWrites(Queue source, boolean journaled) {
        return !pendingWrites.isEmpty() && (journaled || blockedBytes.containsKey(source));
    }

    void awaitJournal(DeadLetterRequest request, RoutingResult route) {
        // A fan-out has charged the message already.
        int chargedBytes = request.message().isFannedOut() ? 0 : request.message().memoryBytes();
        pendingWrites.add(new PendingJournalWrite(request, route, chargedBytes));
        memory.charge(chargedBytes);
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
            memory.release(next.chargedBytes());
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
        admission.submit(new DeadLetterRequest(context, source, stored, queues, promised, due), source.queue());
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

    void removeSource(SourceMessage source, boolean counted) {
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
