package io.sluicemq.broker.session;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.PublishObserver;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RecordReference;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.flow.AdmissionController;
import io.sluicemq.broker.flow.CapacityOverdraft;
import io.sluicemq.broker.flow.MessageAdmissionRequest;
import io.sluicemq.broker.flow.MulticastAccounts;
import io.sluicemq.broker.flow.PublishDeferrer;
import io.sluicemq.broker.flow.RoutingView;
import io.sluicemq.broker.flow.credit.CreditReservation;
import io.sluicemq.broker.flow.duplicate.DuplicateDetector;
import io.sluicemq.broker.flow.duplicate.DuplicateDetector.FirstPublish;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.ExactlyOnceCompletion;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.observe.metrics.LoopCounters;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.container.PublisherCharges;
import io.sluicemq.broker.resource.memory.InputBudget;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A session's publish path: reserve capacity, append to the journal, enqueue. In the common case of no limits and free
 * journal capacity, all steps run immediately. Owned by the session's loop.
 */
@LoopOwned
final class PublishHandler {

    static final String CLOSED_WHILE_BLOCKED = "connection closed while the publish was blocked";

    private static final boolean[] ONE_RESERVED = {true};

    private final LoopStorage storage;
    private final LoopMemoryTracker memory;
    private final LoopCounters counters;
    private final SessionProducers session;
    private final RoutingView host;
    private final SessionAlarmState alarm;
    private final AdmissionController admission;
    private final InputBudget.Account input;
    private final PublishObserver observer;
    private final DuplicateDetector duplicates;

    private final PublishSpool spool;

    /** The publish that waits for promises, followed by the later ones, which must not overtake it. Usually null. */
    private @Nullable ArrayDeque<OrderedPublish> ordered;

    PublishHandler(SessionProducers session, LoopStorage storage, LoopMemoryTracker memory, LoopCounters counters,
            SpoolReader reader) {
        this.duplicates = new DuplicateDetector(storage, counters, session.host().name());
        this.storage = storage;
        this.memory = memory;
        this.counters = counters;
        this.session = session;
        this.host = session.host();
        this.observer = host.observer(storage.loop());
        this.alarm = session.alarm();
        this.admission = session.admission();
        this.input = session.input();
        this.spool = new PublishSpool(session, storage, memory, counters, this, reader);
    }

    PublishObserver observer() {
        return observer;
    }

    DuplicateDetector duplicates() {
        return duplicates;
    }

    PublishSpool spool() {
        return spool;
    }

    /** Admits a client's publish. If it is blocked, it may wait in the journal. */
    void publish(RoutedPublish publish) {
        if (!(publish.producer() instanceof Producer producer)) {
            publishInMemory(publish);
        } else if (refusalOf(publish, producer) instanceof BrokerError error) {
            counters.increment(Counter.REFUSED_BY_POLICY);
            publish.beginStep();
            refuse(publish, error);
        } else if (producer.blockedReason() instanceof BlockedReason reason
                && session.inputReport().dropsIfBlocked(producer, publish.message())
                && (blockingAlarm(publish) != null || spool.mustTake(publish) || mustFollow(publish))) {
            counters.increment(Counter.DROPPED_WHILE_BLOCKED);
            publish.beginStep();
            refuse(publish, new BrokerError.AddressFull(
                    publish.message().address(), host.name(), reason.limit()));
        } else if (spool.mustTake(publish) || (deferralQueue(publish) != null && spool.shouldTake(publish))) {
            spendAsBlocked(publish);
            spool.add(publish, blockedSinceNanos(publish));
        } else if (!tryDefer(publish) && !tryOnCredit(publish) && !tryAtOnce(publish)) {
            if (publish.route().size() > 0 && spool.shouldTake(publish)) {
                spool.add(publish, blockedSinceNanos(publish));
            } else {
                submit(publish, blockedSinceNanos(publish));
            }
        }
    }

    private void refuse(RoutedPublish publish, BrokerError error) {
        observer.onRefused(publish.message().historyId(), error);
        publish.failStep(storage.loop(), error);
    }

    /** Admits a publish that precedes the spooled ones, or that of a link, which cancels its blocked ones. */
    void publishInMemory(RoutedPublish publish) {
        if (!tryDefer(publish) && !tryOnCredit(publish) && !tryAtOnce(publish)) {
            submit(publish, blockedSinceNanos(publish));
        }
    }

    /** Admits a publish that spends no credit. If it is blocked, it waits in memory. */
    void admit(RoutedPublish publish) {
        if (!tryAtOnce(publish)) {
            submit(publish, storage.loop().nanoTime());
        }
    }

    /** A producer's first blocked publish for a queue always waits, so one that waits for each confirm never fails. */
    private @Nullable BrokerError refusalOf(RoutedPublish publish, Producer producer) {
        if (publish.route().publisherCharges() instanceof PublisherCharges charges
                && charges.checkCapacity(publish.message()) instanceof BrokerError error) {
            return error;
        }
        boolean excess = producer.parkedMessages() > 0 && session.inputReport().exceedsParkingLimit(producer)
                && (spool.mustTake(publish) || mustFollow(publish)) && !publish.route().prefersPause();
        return excess ? session.inputReport().refuseParking(producer) : null;
    }

    private @Nullable RoutingResult deferralQueue(RoutedPublish publish) {
        return admission.divert(publish.message(), publish.route(), publish.multicast());
    }

    /** Takes a publish whose address has deferred messages, which it must not overtake. */
    private boolean tryDefer(RoutedPublish publish) {
        if (!(deferralQueue(publish) instanceof RoutingResult deferred)) {
            return false;
        }
        spendAsBlocked(publish);
        admit(mustFollow(publish) ? publish : publish.deferredTo(deferred));
        return true;
    }

    /** Spends the producer's credit, if it has any, and stores the publish if the credit covers it. */
    private boolean tryOnCredit(RoutedPublish publish) {
        if (!(creditOf(publish) instanceof CreditReservation credit)) {
            return false;
        }
        Message message = publish.message();
        RoutingResult route = publish.route();
        MulticastAccounts multicast = publish.multicast();
        credit.onRouted(route);
        if (mustFollow(publish) || (memory.alarms().hasDiskShareAlarm() && blockingAlarm(publish) != null)) {
            credit.spendBlocked();
        } else if ((multicast != null && !multicast.copies().isEmpty()) || hasRateLimit(publish)) {
            credit.spendUnreserved(); // credit covers one topic, and no rate limit
        } else {
            boolean[] reserved = credit.spend(message.sizeBytes(), route, multicast == null ? null : multicast.own());
            if (reserved != null) {
                if (multicast != null && route.size() > 0) {
                    message.charge(multicast.charge(message.sizeBytes(), message.memoryBytes(), route.targets()));
                }
                onAdmitted(publish, reserved);
                return true;
            }
        }
        return false;
    }

    /** Stores a publish that needs no admission request: its route is unlimited, or one queue with free capacity. */
    private boolean tryAtOnce(RoutedPublish publish) {
        RoutingResult route = publish.route();
        if (publish.multicast() != null || blockingAlarm(publish) != null || mustFollow(publish)
                || hasRateLimit(publish)) {
            return false;
        }
        if (!route.isLimited()) {
            onAdmitted(publish, null);
            return true;
        }
        if (route.size() == 1 && admission.isIdle() && route.targets()[0].queue().account()
                .reserve(storage.loop(), publish.message().sizeBytes(), 1, null, Set.of()) == null) {
            onAdmitted(publish, ONE_RESERVED);
            return true;
        }
        return false;
    }

    private void submit(RoutedPublish publish, long sinceNanos) {
        admission.submit(new PublishRequest(publish), orderScope(publish), sinceNanos);
    }

    private Object orderScope(RoutedPublish publish) {
        return Objects.requireNonNullElse(publish.producer(), this);
    }

    private boolean hasRateLimit(RoutedPublish publish) {
        return admission.rateLimitsOf(publish.message(), publish.route()) != null;
    }

    private boolean mustFollow(RoutedPublish publish) {
        return !admission.isIdle() && admission.mustFollow(orderScope(publish), publish.orderKeys());
    }

    private @Nullable BlockedReason blockingAlarm(RoutedPublish publish) {
        if (session.blockingPredecessor(publish.message(), publish.route()) instanceof BlockedReason predecessor) {
            return predecessor;
        }
        // Clients must be able to delete or replace the retained messages that hold the space.
        if (memory.alarms().hasDiskShareAlarm() && !memory.alarms().hasMemoryAlarm()
                && publish.route().publisherCharges() instanceof PublisherCharges charges
                && charges.mayExceedLimit(publish.message().routingKey(), publish.message(),
                        publish.route().size() > 1)) {
            return null;
        }
        return alarm.blockPublish(publish.producer(), publish.route(), publish.message().durable());
    }

    private static @Nullable CreditReservation creditOf(RoutedPublish publish) {
        return publish.producer() instanceof Producer producer && producer.credit() instanceof CreditReservation credit
                ? credit
                : null;
    }

    private static void spendAsBlocked(RoutedPublish publish) {
        if (creditOf(publish) instanceof CreditReservation credit) {
            credit.onRouted(publish.route());
            credit.spendBlocked();
        }
    }

    private long blockedSinceNanos(RoutedPublish publish) {
        CreditReservation credit = creditOf(publish);
        return credit != null && credit.isTimedOut() ? credit.takeBlockedSinceNanos() : storage.loop().nanoTime();
    }

    /** Counts a blocked publish of a connection that has closed, and fails its confirm. */
    void onDropped(@Nullable Completion completion) {
        counters.increment(Counter.DROPPED_UNCONFIRMED);
        if (completion != null) {
            // Use a separate task to avoid calling the protocol re-entrantly.
            storage.loop().execute(() -> completion.fail(
                    storage.loop(), new BrokerError.Unavailable(CLOSED_WHILE_BLOCKED)));
        }
    }

    /**
     * Stores an admitted message unless it is a duplicate. A link has its own sequence numbers.
     *
     * @param reserved for each target, whether capacity is reserved in it; null if in none
     */
    void onAdmitted(RoutedPublish publish, boolean @Nullable [] reserved) {
        Message message = publish.message();
        RoutingResult route = publish.route();
        Completion completion = publish.completion();
        Producer producer = publish.producer();
        if (completion == null && producer != null && producer.reportsQueueOverflow() && route.rejectsOverflow()) {
            Completion report = Completion.of(storage.loop(), rejection -> {
                if (rejection != null) {
                    producer.onRejected(rejection);
                }
            });
            onAdmitted(publish.withCompletion(report), reserved);
            report.seal();
        } else if (message.duplicateId() == null) {
            store(publish, reserved);
        } else if (route.size() == 0 || completion instanceof ExactlyOnceCompletion) {
            message.duplicateId(null);
            store(publish, reserved);
        } else if (duplicates.claim(message, route, reserved, completion) instanceof FirstPublish claim) {
            store(publish.withCompletion(claim), reserved);
            claim.seal();
        } else {
            observer.onDiscarded(message.historyId(), "it is a duplicate");
        }
    }

    /** Journals a message if it is durable, then enqueues it. */
    private void store(RoutedPublish publish, boolean @Nullable [] reserved) {
        observer.onDropped(publish.message().historyId(), publish.routed(), publish.route().targets());
        publish.route().fanOut(publish.message(), 0, memory);
        if (ordered != null) {
            ordered.add(new OrderedPublish(publish, reserved));
        } else if (publish.completion() instanceof FirstPublish first && first.needsPromises()) {
            ordered = new ArrayDeque<>(List.of(new OrderedPublish(publish, reserved)));
            advanceOrdered();
        } else {
            write(publish, reserved);
        }
    }

    private void advanceOrdered() {
        ArrayDeque<OrderedPublish> publishes = requireNonNull(ordered);
        while (publishes.peek() instanceof OrderedPublish next) {
            if (!next.tryWrite()) {
                return;
            }
            publishes.remove();
        }
        ordered = null;
    }

    private void write(RoutedPublish publish, boolean @Nullable [] reserved) {
        QueueProxy tap = observer.tapFor(publish.message(), publish.route().size());
        if (publish.route().mustWaitForJournal(storage.journalBackpressure(), session, publish.message().durable())) {
            awaitJournal(publish, reserved);
        } else if (!publish.isJournaled()) {
            enqueue(publish, tap, reserved, BrokerJournal.NONE, 0);
        } else {
            long position = append(publish, tap);
            if (position == BrokerJournal.NONE) {
                awaitJournal(publish, reserved);
            } else {
                enqueue(publish, tap, reserved, position, storage.journal().lastPortion());
            }
        }
    }

    /** Returns the position, or {@link BrokerJournal#NONE} if the journal is full. The confirm waits for the sync. */
    private long append(RoutedPublish publish, @Nullable QueueProxy tap) {
        Completion completion = publish.completion();
        TransferSource sequence = completion instanceof ExactlyOnceCompletion once ? once.sequence() : null;
        long[] queueIds = RecordReference.queueIds(publish.route().journaledIds(publish.message().durable()), tap);
        long position = storage.journal().append(publish.message(), queueIds, sequence);
        if (position != BrokerJournal.NONE && completion != null) {
            completion.addPending();
            storage.journal().await(position, completion);
        }
        return position;
    }

    private void awaitJournal(RoutedPublish publish, boolean @Nullable [] reserved) {
        publish.beginStep();
        chargeInput(publish.message());
        storage.journalBackpressure().awaitCapacity(() -> {
            RoutedPublish current = publish.withLateSubscribers(host);
            QueueProxy tap = observer.tapFor(publish.message(), current.route().size());
            long position = publish.isJournaled() ? append(current, tap) : BrokerJournal.NONE;
            if (publish.isJournaled() && position == BrokerJournal.NONE) {
                storage.journalBackpressure().stillFull();
                return;
            }
            int portion = publish.isJournaled() ? storage.journal().lastPortion() : 0;
            releaseInput(publish.message());
            current.route().fanOut(publish.message(), publish.route().size(), memory);
            enqueue(current, tap, reserved, position, portion);
            publish.endStep(storage.loop());
        }, publish.route().queues(), session, publish.isJournaled());
    }

    private void chargeInput(Message message) {
        memory.charge(message.memoryBytes());
        input.adjust(message.memoryBytes());
    }

    private void releaseInput(Message message) {
        memory.release(message.memoryBytes());
        input.adjust(-message.memoryBytes());
    }

    /** @param tap the result of {@link PublishObserver#tapFor} */
    private void enqueue(RoutedPublish publish, @Nullable QueueProxy tap, boolean @Nullable [] reserved,
            long position, int portion) {
        Message message = publish.message();
        RoutingResult route = publish.route();
        Completion completion = publish.completion();
        if (completion instanceof ExactlyOnceCompletion once) {
            once.onStored(route.size());
        }
        if (position == BrokerJournal.NONE) {
            // Set the timestamp only now, so that time spent blocked does not count against consumers.
            message.published(storage.loop().currentTimeMillis());
        }
        observer.onStored(tap, message, position, portion);
        QueueProxy[] targets = route.targets();
        for (int i = 0; i < targets.length; i++) {
            publish.beginStep();
            boolean isReserved = reserved != null && i < reserved.length && reserved[i];
            targets[i].enqueue(storage, message, position, portion, isReserved, completion, publish.producer());
        }
    }

    @Override
    public String toString() {
        return "publisher";
    }

    /** An admitted publish that needs its queues' promises of capacity, or follows one that does. */
    private final class OrderedPublish {
        private final RoutedPublish publish;
        private final boolean[] reserved;
        private final Set<QueueProxy> refused = new HashSet<>(0);
        private boolean requested;

        OrderedPublish(RoutedPublish publish, boolean @Nullable [] reserved) {
            this.publish = publish;
            this.reserved = reserved == null ? new boolean[publish.route().size()] : reserved.clone();
            publish.beginStep();
            chargeInput(publish.message());
        }

        /** Returns false if it has to wait for promises, after which it continues the sequence. */
        boolean tryWrite() {
            if (!requested && publish.completion() instanceof FirstPublish first && first.needsPromises()) {
                requested = true;
                requestPromises(first);
                return false;
            }
            releaseInput(publish.message());
            RoutingResult route = publish.route();
            List<QueueProxy> open = new ArrayList<>();
            for (int i = 0; i < route.size(); i++) {
                if (!refused.contains(route.targets()[i])) {
                    reserved[open.size()] = reserved[i];
                    open.add(route.targets()[i]);
                }
            }
            write(publish.withTargets(open.toArray(QueueProxy[]::new), publish.routed()), reserved);
            publish.endStep(storage.loop());
            return true;
        }

        private void requestPromises(FirstPublish first) {
            Message message = publish.message();
            RoutingResult route = publish.route();
            message.published(storage.loop().currentTimeMillis());
            Completion answers = Completion.of(storage.loop(), error -> {
                first.onPromised(error == null);
                first.addPending();
                first.finish(storage.loop(), error);
                storage.loop().execute(PublishHandler.this::advanceOrdered);
            });
            for (int i = 0; i < route.size(); i++) {
                QueueProxy target = route.targets()[i];
                if (target.queue().options().rejectsOverflow()) {
                    answers.addPending();
                    target.promiseOrReject(message, reserved[i], () -> refused.add(target), answers);
                }
            }
            answers.seal();
        }
    }

    private final class PublishRequest extends MessageAdmissionRequest implements PublishDeferrer.Deferrable {

        private final RoutedPublish publish;
        private Object @Nullable [] topicKeys;
        private boolean blocked;

        PublishRequest(RoutedPublish publish) {
            super(counters, publish.message(), publish.route().targets(), publish.multicast());
            this.publish = publish;
            message().retainBody();
        }

        @Override
        protected @Nullable Producer producer() {
            return publish.producer();
        }

        @Override
        protected Object[] orderKeys() {
            if (!(producer() instanceof Producer producer) || !producer.ordersPerTopic()) {
                return targets();
            }
            if (topicKeys == null) {
                topicKeys = publish.orderKeys(); // only once, because other loops change the accounts
            }
            return topicKeys;
        }

        @Override
        protected @Nullable BlockedReason blockingAlarm() {
            return PublishHandler.this.blockingAlarm(publish);
        }

        @Override
        protected @Nullable CapacityOverdraft overdraft() {
            return publish.completion() instanceof CapacityOverdraft overdraft ? overdraft : null;
        }

        @Override
        protected void onBlocked(@Nullable CapacityAccount full) {
            blocked = true;
            publish.beginStep();
        }

        @Override
        protected void onAdmitted() {
            PublishHandler.this.onAdmitted(publish.withTargets(targets(), routed()), takeReserved());
            message().releaseBody();
            if (blocked) {
                publish.endStep(storage.loop());
            }
        }

        @Override
        protected void onRejected(BrokerError error) {
            message().releaseBody();
            if (!blocked) {
                publish.beginStep();
            }
            refuse(publish, error);
        }

        @Override
        public List<Message> messagesBlockedBy(CapacityAccount full) {
            return List.of(message());
        }

        @Override
        public void resubmit() {
            publishInMemory(publish.withTargets(targets(), routed()));
            message().releaseBody();
            publish.endStep(storage.loop());
        }

        @Override
        protected void onCancelled() {
            message().releaseBody();
            observer.onDiscarded(message().historyId(), CLOSED_WHILE_BLOCKED);
            PublishHandler.this.onDropped(publish.completion());
        }
    }
}
