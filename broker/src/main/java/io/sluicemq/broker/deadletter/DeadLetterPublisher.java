package io.sluicemq.broker.deadletter;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageFilter;
import io.sluicemq.api.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.PackedStringList;
import io.sluicemq.broker.admission.AdmissionController;
import io.sluicemq.broker.admission.BlockedRequest;
import io.sluicemq.broker.admission.MessageAdmissionRequest;
import io.sluicemq.broker.admission.RoutingView;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.eventloop.SharedMessageState;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.routing.TargetQueueSet;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Republishes messages, with their death history, through their queue's dead-letter exchange, in the order in which
 * they left the queue.
 *
 * <p>Cycles are broken as in RabbitMQ: a message does not re-enter a queue that dead-lettered it, unless a consumer
 * rejected it in between. A history supplied by the producer is continued, as republishing applications expect, but is
 * not evidence of a cycle.
 *
 * <p>A full target blocks only later dead-lettered messages of the same source queue. A blocked message stays charged
 * to its source; where that would deadlock, some are {@linkplain #uncharge uncharged}.
 */
@LoopOwned
public final class DeadLetterPublisher {

    /** @param position the source's journal position or {@link BrokerJournal#NONE}; removed after the copy is appended */
    private record SourceMessage(
            Queue queue, Message message, DeadLetterEvent.Reason reason, long position, int share,
            Completion completion) {}

    /** Per source queue, the most blocked messages that may be uncharged to admit others. */
    private static final int MAX_UNCHARGED = 64;

    /** An admitted message waiting for journal capacity. */
    private record PendingJournalWrite(DeadLetterRequest request, RoutingResult route) {}

    private final RoutingView host;
    private final LoopContext context;
    private final ArrayDeque<SourceMessage> pending = new ArrayDeque<>();
    private final TargetQueueSet<QueueProxy> routes = new TargetQueueSet<>(MessageFilter.MAX_COST);
    /** Queues whose dead letters were expensive to route, and which wait for their next turn. */
    private final Set<Queue> yielding = new HashSet<>(0);

    private final ArrayDeque<PendingJournalWrite> pendingWrites = new ArrayDeque<>();
    private final AdmissionController admission;
    /** Has an entry while a queue has blocked or uncharged messages. */
    private final Map<Queue, SourceQueueState> byQueue = new IdentityHashMap<>(0);
    private final Map<Queue, Long> blockedBytes = new IdentityHashMap<>(0);
    private boolean sending;

    private static final class SourceQueueState {
        private int blockedCount;
        /** Messages uncharged to admit others. */
        private int replaced;
        /** The exchange or virtual host account that last blocked one of them, or null. */
        private CapacityAccount shared;
    }

    public DeadLetterPublisher(RoutingView host, LoopContext context) {
        this.host = host;
        this.context = context;
        this.admission = new AdmissionController(
                context.loop, context.counters, context.memory, context.metrics.blockedProducers,
                "virtual host '" + host.name() + "'", true);
    }

    public void send(
            Queue queue, Message message, DeadLetterEvent.Reason reason, long position, int share,
            Completion completion) {
        pending.addLast(new SourceMessage(queue, message, reason, position, share, completion));
        if (sending) {
            // Re-entrant call: the outer call publishes this message, which avoids recursion.
            return;
        }
        sending = true;
        try {
            for (SourceMessage source = pending.pollFirst(); source != null; source = pending.pollFirst()) {
                publish(source);
            }
        } finally {
            sending = false;
        }
    }

    /** Whether dead-lettering from the queue is waiting for address or journal capacity. */
    public boolean isBlocked(Queue queue) {
        return !pendingWrites.isEmpty() || !admission.blockedRequests(queue).isEmpty();
    }

    /** The number of the queue's messages waiting for address capacity. */
    public int blockedCount(Queue queue) {
        return admission.isIdle() ? 0 : admission.blockedRequests(queue).size();
    }

    /** The size of the queue's messages waiting for journal capacity or, unless uncharged, for address capacity. */
    public long blockedBytes(Queue queue) {
        // A yielding queue counts as full, so that its backlog holds further dead letters.
        return yielding.contains(queue) ? Integer.MAX_VALUE : blockedBytes.getOrDefault(queue, 0L);
    }

    public AdmissionController admission() {
        return admission;
    }

    /**
     * Stops charging blocked messages to their source queue and returns the bytes freed. At most {@link #MAX_UNCHARGED}
     * are uncharged to admit others; the excess over a lowered limit is always uncharged, as nothing replaces it.
     *
     * @param full the account that needs capacity: the queue's, or another that its messages are charged to
     */
    public long uncharge(Queue queue, CapacityAccount full, long bytes) {
        long freed = 0;
        for (BlockedRequest each : admission.blockedRequests(queue)) {
            boolean exceeds = full.isExceeded();
            if (!exceeds && (freed >= bytes || isUnchargeLimitReached(queue))) {
                break;
            }
            freed += ((DeadLetterRequest) each.request()).uncharge(!exceeds);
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
            context.memory.release(next.request().message().sizeBytes());
        }
        for (Queue queue : context.queues.toArray(Queue[]::new)) {
            queue.onDeadLettersUnblocked();
        }
    }

    private void publish(SourceMessage source) {
        Queue queue = source.queue();
        Message message = source.message();
        DeadLetterEvent.Reason reason = source.reason();
        QueueOptions options = queue.options();
        if (!options.deadLetters(reason)) {
            // A reload removed the address while the message was being read from the journal.
            countDropped(reason);
            removeSource(source, true);
            return;
        }
        RoutingTable<QueueProxy> table = host.table();
        Exchange<QueueProxy> exchange = table.exchange(options.deadLetterExchange(reason));
        List<DeadLetterEvent> deaths = history(queue.name(), message, reason);
        boolean ownKeys = options.deadLetterRoutingKey(reason) == null;
        Message deadLetter = message.deadLettered(
                options.deadLetterExchange(reason),
                ownKeys ? message.routingKey() : options.deadLetterRoutingKey(reason),
                ownKeys ? message.extraKeys() : List.of(),
                deaths);
        List<QueueProxy> targets = new ArrayList<>();
        if (exchange != null) {
            route(queue, table, exchange, deadLetter);
            for (int i = 0; i < routes.size(); i++) {
                QueueProxy target = routes.get(i);
                if (!target.queue().options().accepts(deadLetter, null, routes.size())) {
                    continue;
                }
                if (reason != DeadLetterEvent.Reason.REJECTED
                        && isCycle(target.queue().name(), deaths)) {
                    context.counters.droppedInCycles++;
                } else {
                    targets.add(target);
                    context.memory.holders().onDeadLettered(queue, target.queue(), deadLetter.sizeBytes());
                }
            }
            routes.clear();
        }
        if (targets.isEmpty()) {
            countDropped(reason);
            removeSource(source, true);
            return;
        }
        CapacityAccount exchangeAccount = host.multicastAccount(deadLetter.exchange(), deadLetter.routingKey());
        admission.submit(new DeadLetterRequest(source, deadLetter, targets.toArray(QueueProxy[]::new), exchangeAccount),
                queue);
    }

    /** Fills {@link #routes}; leaves it empty if the message exceeds the matching work limit. */
    private void route(Queue source, RoutingTable<QueueProxy> table, Exchange<QueueProxy> exchange, Message message) {
        long work = MessageFilter.MAX_COST;
        routes.clear();
        try {
            table.route(exchange, message.routingKey(), message.extraKeys(), message::headers, routes);
            work = routes.work();
        } catch (MatchingLimitException e) {
            routes.clear();
            context.metrics.limitExceeded(
                    "dead letter from " + source + " over the matching work limit; dropped as unroutable");
        }
        if (work > MessageFilter.INLINE_COST && !context.matching.tryCharge(work) && yielding.add(source)) {
            context.matching.defer(work, () -> {
                yielding.remove(source);
                source.onDeadLettersUnblocked();
            });
        }
    }

    private void countDropped(DeadLetterEvent.Reason reason) {
        switch (reason) {
            case MAX_LENGTH -> context.counters.droppedByLimit++;
            case EXPIRED -> context.counters.droppedByExpiry++;
            case REJECTED, DELIVERY_LIMIT -> context.counters.droppedByRejection++;
        }
    }

    private final class DeadLetterRequest extends MessageAdmissionRequest {

        private final SourceMessage source;
        private boolean[] reserved;
        private boolean uncharged;
        private boolean replaced;
        private boolean wasBlocked;
        /** Its part of the source queue's blocked bytes. */
        private long countedBytes;

        DeadLetterRequest(SourceMessage source, Message message, QueueProxy[] targets,
                CapacityAccount exchangeAccount) {
            super(context.counters, message, targets, exchangeAccount);
            this.source = source;
        }

        /** Returns the bytes freed in the source queue, or 0 if already uncharged. */
        long uncharge(boolean forAnother) {
            if (uncharged) {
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
        protected Producer producer() {
            return null;
        }

        @Override
        protected void onBlocked(CapacityAccount account) {
            wasBlocked = true;
            if (!uncharged) {
                countBlockedBytes();
            }
            state(source.queue()).blockedCount++;
            recheckSourceGate();
            tryFreeCapacity(account);
        }

        /** A shared account may be full of the very messages being dead-lettered, so uncharge them. */
        @Override
        protected boolean tryFreeCapacity(CapacityAccount full) {
            if (full.kind() == CapacityAccount.Kind.QUEUE) {
                return false;
            }
            state(source.queue()).shared = full;
            long freed = DeadLetterPublisher.this.uncharge(source.queue(), full, Long.MAX_VALUE);
            boolean exceeds = full.isExceeded();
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
            } else if (others.shared != null) {
                DeadLetterPublisher.this.uncharge(source.queue(), others.shared, Long.MAX_VALUE);
            }
        }

        /** Other messages can now be uncharged, which may unblock dead-lettering into the source queue. */
        private void recheckSourceGate() {
            source.queue().account().gate().scheduleGrants();
        }

        @Override
        protected void onAdmitted() {
            QueueProxy[] targets = targets();
            if (targets.length == 0) {
                finish();
                return;
            }
            context.counters.deadLettered++;
            reserved = takeReserved();
            if (targets.length > 1) {
                message().share(new SharedMessageState(targets));
                context.memory.charge(message().sizeBytes());
            }
            RoutingResult route = RoutingResult.of(targets);
            if (!pendingWrites.isEmpty() || !enqueue(route)) {
                pendingWrites.add(new PendingJournalWrite(this, route));
                countBlockedBytes();
                context.memory.charge(message().sizeBytes());
            }
        }

        /** Enqueues the message and removes its source; returns false if the journal has no capacity. */
        boolean enqueue(RoutingResult route) {
            Message message = message();
            long position = BrokerJournal.NONE;
            int share = 0;
            if (message.durable() && route.isJournaled() && context.journal() != null) {
                position = context.journal().append(message, route.journaledIds());
                if (position == BrokerJournal.NONE) {
                    return false;
                }
                share = context.journal().lastShare();
            }
            message.published(context.loop.currentTimeMillis());
            for (int i = 0; i < route.size(); i++) {
                route.targets()[i].enqueue(context, message, position, share, reserved[i], null, null);
            }
            finish();
            return true;
        }

        private void countBlockedBytes() {
            if (countedBytes == 0) {
                countedBytes = message().sizeBytes();
                blockedBytes.merge(source.queue(), countedBytes, Long::sum);
            }
        }

        private void finish() {
            removeSource(source, !uncharged);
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
            context.loop.atIterationEnd(source.queue()::onDeadLettersUnblocked);
        }

        @Override
        protected void onRejected(BrokerError error) {
            countDropped(source.reason());
            finish();
        }

        @Override
        protected void onCancelled() {
            throw new IllegalStateException("a dead-letter admission request must not be cancelled");
        }
    }

    private void removeSource(SourceMessage source, boolean counted) {
        if (counted) {
            source.queue().onDeadLettered(source.message());
        }
        if (source.position() != BrokerJournal.NONE) {
            long position = source.queue().completeDeadLetter(source.position());
            if (source.queue().isRemoved()) {
                context.journal().releaseWhenDurable(position, source.share(), source.completion());
            } else {
                context.journal().removed(source.queue().id(), position, source.share(), source.completion());
            }
            return;
        }
        if (source.completion() != null) {
            source.completion().succeed(context.loop);
        }
    }

    private List<DeadLetterEvent> history(String queue, Message message, DeadLetterEvent.Reason reason) {
        boolean first = message.deaths().isEmpty();
        List<DeadLetterEvent> before = first ? message.format().senderSuppliedDeaths(message) : message.deaths();
        List<DeadLetterEvent> after = new ArrayList<>(before.size() + 1);
        DeadLetterEvent latest = null;
        for (DeadLetterEvent death : before) {
            if (death.queue().equals(queue) && death.reason() == reason) {
                latest = new DeadLetterEvent(
                        queue,
                        reason,
                        death.count() + 1,
                        death.firstTimeMillis(),
                        death.exchange(),
                        death.routingKeys(),
                        death.originalExpiration());
            } else {
                after.add(death);
            }
        }
        if (latest == null) {
            List<String> keys = new ArrayList<>(1 + message.extraKeys().size());
            keys.add(message.routingKey());
            keys.addAll(message.extraKeys());
            latest = new DeadLetterEvent(
                    queue,
                    reason,
                    1,
                    context.loop.currentTimeMillis(),
                    message.exchange(),
                    PackedStringList.pack(List.copyOf(keys)),
                    first ? message.format().originalExpiration(message) : null);
        }
        after.addFirst(latest);
        return List.copyOf(after);
    }

    /** Whether the history, newest first, leads back to {@code queue} without a rejection. */
    private static boolean isCycle(String queue, List<DeadLetterEvent> deaths) {
        for (DeadLetterEvent death : deaths) {
            if (death.senderSupplied()) {
                continue;
            }
            if (death.reason() == DeadLetterEvent.Reason.REJECTED) {
                return false;
            }
            if (death.queue().equals(queue)) {
                return true;
            }
        }
        return false;
    }
}
