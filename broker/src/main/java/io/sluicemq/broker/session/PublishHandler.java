package io.sluicemq.broker.session;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.admission.AdmissionController;
import io.sluicemq.broker.admission.CapacityOverdraft;
import io.sluicemq.broker.admission.MessageAdmissionRequest;
import io.sluicemq.broker.admission.MulticastAccounts;
import io.sluicemq.broker.admission.PublishDeferrer;
import io.sluicemq.broker.admission.credit.CreditReservation;
import io.sluicemq.broker.capacity.BodyCharge;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.duplicate.DuplicateDetector;
import io.sluicemq.broker.duplicate.DuplicateDetector.FirstPublish;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.eventloop.SharedMessageState;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.StreamCompletion;
import io.sluicemq.broker.journal.StreamSequence;
import io.sluicemq.broker.memory.InputBudget;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A session's publish path: reserve capacity, append to the journal, enqueue. In the common case of no limits and free
 * journal capacity, all steps run immediately. Owned by the session's loop.
 */
@LoopOwned
final class PublishHandler {

    private static final boolean[] ONE_RESERVED = {true};

    private final LoopContext context;
    private final AdmissionController admission;
    private final InputBudget.Account input;
    final DuplicateDetector duplicates;

    final PublishSpool spool;

    /** The publish that waits for promises, followed by the later ones, which must not overtake it. Usually null. */
    private @Nullable ArrayDeque<OrderedPublish> ordered;

    PublishHandler(SessionProducers session, LoopContext context, SpoolReader reader) {
        this.duplicates = new DuplicateDetector(context, session.host().name());
        this.context = context;
        this.admission = session.admission();
        this.input = session.input();
        this.spool = new PublishSpool(session, context, this, reader);
    }

    /**
     * @param exchange the accounts of the message's topics or exchanges, or null
     * @param maySpool false for a publish that precedes the spooled ones, and for a link, which cancels blocked ones
     */
    void publish(Message message, RoutingResult route, @Nullable MulticastAccounts exchange,
            @Nullable Completion completion, @Nullable Producer producer, boolean maySpool) {
        if (producer != null && producer.parkedMessages() > 0 && maySpool
                && rejectExcess(route, completion, producer)) {
            return;
        }
        RoutingResult deferred = admission.divert(message, route, exchange);
        if (producer != null && producer.credit() instanceof CreditReservation credit) {
            if (deferred == null) {
                publishOnCredit(message, route, exchange, completion, producer, credit, maySpool);
                return;
            }
            credit.spendBlocked();
        }
        if (maySpool && producer != null
                && (spool.mustTake(producer, route, message)
                        || (deferred != null && spool.shouldTake(producer, message)))) {
            spool.add(message, route, exchange, completion, producer, context.loop.nanoTime());
        } else if (deferred != null && !admission.mustFollow(producer == null ? this : producer, route.targets())) {
            admit(message, deferred, null, completion, producer, null, false);
        } else {
            admit(message, route, exchange, completion, producer, null, maySpool);
        }
    }

    /** A producer's first blocked publish for a queue always waits, so one that waits for each confirm never fails. */
    private boolean rejectExcess(RoutingResult route, @Nullable Completion completion, Producer producer) {
        if (!producer.exceedsParkingLimit()
                || !(spool.covers(producer, route) || admission.mustFollow(producer, route.targets()))
                || route.prefersPause()
                || !(producer.refuseParking() instanceof BrokerError error)) {
            return false;
        }
        context.counters.increment(Counter.REFUSED_BY_POLICY);
        if (completion == null) {
            producer.onRejected(error);
        } else {
            completion.addPending();
            completion.fail(context.loop, error);
        }
        return true;
    }

    private void publishOnCredit(
            Message message, RoutingResult route, @Nullable MulticastAccounts exchange,
            @Nullable Completion completion, Producer producer, CreditReservation credit, boolean maySpool) {
        credit.onRouted(route);
        if (maySpool && spool.mustTake(producer, route, message)) {
            credit.spendBlocked();
            spool.add(message, route, exchange, completion, producer, blockedSinceNanos(credit));
            return;
        }
        if (!admission.isIdle() && admission.mustFollow(producer, route.targets())) {
            credit.spendBlocked();
        } else if (exchange != null && !exchange.copies().isEmpty()) {
            credit.spendUnreserved(); // credit covers one topic
        } else {
            boolean[] reserved = credit.spend(message.sizeBytes(), route, exchange == null ? null : exchange.own());
            if (reserved != null) {
                if (exchange != null && route.size() > 0) {
                    message.charge(exchange.charge(message.sizeBytes(), message.memoryBytes(), route.targets()));
                }
                proceed(message, route, reserved, completion, producer);
                return;
            }
        }
        admit(message, route, exchange, completion, producer, credit, maySpool);
    }

    /** @param credit the producer's credit, which does not cover this message, or null */
    void admit(
            Message message, RoutingResult route, @Nullable MulticastAccounts exchange,
            @Nullable Completion completion, @Nullable Producer producer, @Nullable CreditReservation credit,
            boolean maySpool) {
        Object key = producer == null ? this : producer;
        boolean limited = exchange != null || route.isLimited();
        if (!limited && (admission.isIdle() || !admission.mustFollow(key, route.targets()))) {
            proceed(message, route, null, completion, producer);
            return;
        }
        if (exchange == null && route.size() == 1 && admission.isIdle()) {
            int bytes = message.sizeBytes();
            CapacityAccount account = route.targets()[0].queue().account();
            if (account.isLimited() && account.reserve(context.loop, bytes, 1, null, Set.of()) == null) {
                proceed(message, route, ONE_RESERVED, completion, producer);
                return;
            }
        }
        long sinceNanos = blockedSinceNanos(credit);
        if (maySpool && producer != null && route.size() > 0 && spool.shouldTake(producer, message)) {
            spool.add(message, route, exchange, completion, producer, sinceNanos);
        } else {
            admission.submit(new PublishRequest(message, route, exchange, completion, producer), key, sinceNanos);
        }
    }

    private long blockedSinceNanos(@Nullable CreditReservation credit) {
        return credit != null && credit.isTimedOut() ? credit.takeBlockedSinceNanos() : context.loop.nanoTime();
    }

    /** Counts a blocked publish of a connection that has closed, and fails its confirm. */
    void onDropped(@Nullable Completion completion) {
        context.counters.increment(Counter.DROPPED_UNCONFIRMED);
        if (completion != null) {
            // Use a separate task to avoid calling the protocol re-entrantly.
            context.loop.execute(() -> completion.fail(
                    context.loop, new BrokerError.Unavailable("connection closed while the publish was blocked")));
        }
    }

    /**
     * Stores an admitted message unless it is a duplicate. A link has its own sequence numbers.
     *
     * @param reserved for each target, whether capacity is reserved in it; null if in none
     */
    void proceed(
            Message message, RoutingResult route, boolean @Nullable [] reserved, @Nullable Completion completion,
            @Nullable Producer producer) {
        if (completion == null && producer != null && producer.reportsQueueOverflow() && route.rejectsOverflow()) {
            Completion report = new Completion(context.loop) {
                @Override
                protected void complete(@Nullable BrokerError rejection) {
                    if (rejection != null) {
                        producer.onRejected(rejection);
                    }
                }
            };
            proceed(message, route, reserved, report, producer);
            report.seal();
        } else if (message.duplicateId() == null) {
            store(message, route, reserved, completion, producer);
        } else if (route.size() == 0 || completion instanceof StreamCompletion) {
            store(message.duplicateId(null), route, reserved, completion, producer);
        } else if (duplicates.claim(message, route, reserved, completion) instanceof FirstPublish claim) {
            store(message, route, reserved, claim, producer);
            claim.seal();
        }
    }

    /** Journals a message if it is durable, then enqueues it. */
    private void store(
            Message message, RoutingResult route, boolean @Nullable [] reserved, @Nullable Completion completion,
            @Nullable Producer producer) {
        BodyCharge.attach(message, route.size());
        if (route.size() > 1) {
            message.share(new SharedMessageState(route.targets()));
            context.memory.charge(message.memoryBytes());
        }
        if (ordered != null) {
            ordered.add(new OrderedPublish(message, route, reserved, completion, producer));
        } else if (completion instanceof FirstPublish first && first.needsPromises()) {
            ordered = new ArrayDeque<>(List.of(new OrderedPublish(message, route, reserved, completion, producer)));
            advanceOrdered();
        } else {
            write(message, route, reserved, completion, producer);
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

    private void write(
            Message message, RoutingResult route, boolean @Nullable [] reserved, @Nullable Completion completion,
            @Nullable Producer producer) {
        if (route.mustWaitForJournal(context.journalBackpressure, message.durable())) {
            park(message, route, reserved, completion, producer);
            return;
        }
        boolean journaled = message.durable() && route.isJournaled() && context.journal() != null;
        long position = journaled ? append(message, route, completion) : BrokerJournal.NONE;
        if (journaled && position == BrokerJournal.NONE) {
            park(message, route, reserved, completion, producer);
            return;
        }
        enqueue(message, route, reserved, position, journaled ? context.requireJournal().lastShare() : 0, completion,
                producer);
    }

    /** Returns the position, or {@link BrokerJournal#NONE} if the journal is full. The confirm waits for the sync. */
    private long append(Message message, RoutingResult route, @Nullable Completion completion) {
        StreamSequence sequence = completion instanceof StreamCompletion link ? link.sequence() : null;
        long position = context.requireJournal().append(message, route.journaledIds(), sequence);
        if (position != BrokerJournal.NONE && completion != null) {
            completion.addPending();
            context.requireJournal().await(position, completion);
        }
        return position;
    }

    /** Parks the publish until the journal has capacity. */
    private void park(Message message, RoutingResult route, boolean @Nullable [] reserved,
            @Nullable Completion completion, @Nullable Producer producer) {
        if (completion != null) {
            completion.addPending();
        }
        context.memory.charge(message.memoryBytes());
        input.adjust(message.memoryBytes());
        context.journalBackpressure.awaitCapacity(() -> {
            boolean journaled = message.durable() && route.isJournaled();
            long position = journaled ? append(message, route, completion) : BrokerJournal.NONE;
            if (journaled && position == BrokerJournal.NONE) {
                context.journalBackpressure.stillFull();
                return;
            }
            context.memory.release(message.memoryBytes());
            input.adjust(-message.memoryBytes());
            enqueue(message, route, reserved, position, journaled ? context.requireJournal().lastShare() : 0,
                    completion,
                    producer);
            if (completion != null) {
                completion.succeed(context.loop);
            }
        }, route.queues());
    }

    private void enqueue(
            Message message, RoutingResult route, boolean @Nullable [] reserved, long position, int share,
            @Nullable Completion completion, @Nullable Producer producer) {
        if (completion instanceof StreamCompletion link) {
            link.onStored(route.size());
        }
        if (position == BrokerJournal.NONE) {
            // Set the timestamp only now, so that time spent blocked does not count against consumers.
            message.published(context.loop.currentTimeMillis());
        }
        QueueProxy[] targets = route.targets();
        for (int i = 0; i < targets.length; i++) {
            if (completion != null) {
                completion.addPending();
            }
            targets[i].enqueue(
                    context, message, position, share, reserved != null && reserved[i], completion,
                    producer);
        }
    }

    @Override
    public String toString() {
        return "publisher";
    }

    /** An admitted publish that needs its queues' promises of capacity, or follows one that does. */
    private final class OrderedPublish {
        private final Message message;
        private final RoutingResult route;
        private final boolean[] reserved;
        private final @Nullable Completion completion;
        private final @Nullable Producer producer;
        private final Set<QueueProxy> refused = new HashSet<>(0);
        private boolean requested;

        OrderedPublish(Message message, RoutingResult route, boolean @Nullable [] reserved,
                @Nullable Completion completion, @Nullable Producer producer) {
            this.message = message;
            this.route = route;
            this.reserved = reserved == null ? new boolean[route.size()] : reserved.clone();
            this.completion = completion;
            this.producer = producer;
            if (completion != null) {
                completion.addPending();
            }
            context.memory.charge(message.memoryBytes());
            input.adjust(message.memoryBytes());
        }

        /** Returns false if it has to wait for promises, after which it continues the sequence. */
        boolean tryWrite() {
            if (!requested && completion instanceof FirstPublish first && first.needsPromises()) {
                requested = true;
                requestPromises(first);
                return false;
            }
            context.memory.release(message.memoryBytes());
            input.adjust(-message.memoryBytes());
            List<QueueProxy> open = new ArrayList<>();
            for (int i = 0; i < route.size(); i++) {
                if (!refused.contains(route.targets()[i])) {
                    reserved[open.size()] = reserved[i];
                    open.add(route.targets()[i]);
                }
            }
            write(message, RoutingResult.of(open.toArray(QueueProxy[]::new)), reserved, completion, producer);
            if (completion != null) {
                completion.succeed(context.loop);
            }
            return true;
        }

        private void requestPromises(FirstPublish first) {
            message.published(context.loop.currentTimeMillis());
            Completion answers = Completion.of(context.loop, error -> {
                first.onPromised(error == null);
                first.addPending();
                first.finish(context.loop, error);
                context.loop.execute(PublishHandler.this::advanceOrdered);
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

        private final RoutingResult route;
        private final @Nullable Completion completion;
        private final @Nullable Producer producer;
        private boolean blocked;

        PublishRequest(Message message, RoutingResult route, @Nullable MulticastAccounts exchange,
                @Nullable Completion completion, @Nullable Producer producer) {
            super(context.counters, message, route.targets(), exchange);
            this.route = route;
            this.completion = completion;
            this.producer = producer;
            message.retainBody();
        }

        @Override
        protected @Nullable Producer producer() {
            return producer;
        }

        @Override
        protected @Nullable CapacityOverdraft overdraft() {
            return completion instanceof CapacityOverdraft overdraft ? overdraft : null;
        }

        @Override
        protected boolean alwaysBlocks() {
            return completion instanceof StreamCompletion link && link.alwaysBlocks();
        }

        @Override
        protected void onBlocked(CapacityAccount account) {
            blocked = true;
            if (completion != null) {
                completion.addPending();
            }
        }

        @Override
        protected void onAdmitted() {
            boolean[] reserved = takeReserved();
            RoutingResult open = targets() == route.targets() ? route : RoutingResult.of(targets());
            proceed(message(), open, reserved, completion, producer);
            message().releaseBody();
            if (blocked && completion != null) {
                completion.succeed(context.loop);
            }
        }

        @Override
        protected void onRejected(BrokerError error) {
            message().releaseBody();
            if (completion == null) {
                if (producer != null) {
                    producer.onRejected(error);
                }
                return;
            }
            if (!blocked) {
                completion.addPending();
            }
            completion.fail(context.loop, error);
        }

        @Override
        public List<Message> messagesBlockedBy(CapacityAccount full) {
            return List.of(message());
        }

        @Override
        public void resubmit() {
            publish(message(), route, exchange, completion, producer, false);
            message().releaseBody();
            if (completion != null) {
                completion.succeed(context.loop);
            }
        }

        @Override
        protected void onCancelled() {
            message().releaseBody();
            PublishHandler.this.onDropped(completion);
        }
    }
}
