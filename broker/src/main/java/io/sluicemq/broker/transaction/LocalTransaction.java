package io.sluicemq.broker.transaction;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.session.BrokerSession.Transaction;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.admission.AdmissionController;
import io.sluicemq.broker.admission.NetAdmissionRequest;
import io.sluicemq.broker.admission.PublishDeferrer;
import io.sluicemq.broker.admission.RoutingView;
import io.sluicemq.broker.admission.credit.CreditReservation;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.capacity.ExchangeUsageCharge;
import io.sluicemq.broker.duplicate.TransactionIds;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.CommitRecord;
import io.sluicemq.broker.journal.DeadLetterMark;
import io.sluicemq.broker.journal.QueueUpdateRecord;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.settings.DeferralQueue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Consumer;

/**
 * Publishes and acknowledgements that commit atomically. A commit first reserves capacity in every account and every
 * queue that may reject, so a rejected commit has no effect. Owned by the session's loop.
 */
@LoopOwned
public final class LocalTransaction implements Transaction {

    private record PendingSettlement(List<Delivery> deliveries, Delivery.Outcome outcome) {}

    /** The publishes routed to one queue. */
    private static final class QueueBatch {
        private final List<PendingPublish> publishes = new ArrayList<>();

        List<CommittedMessage> messages() {
            return Collections.unmodifiableList(publishes);
        }
    }

    /** The session that a transaction belongs to. */
    public interface Owner {

        RoutingView host();

        AdmissionController admission();

        /** Routes a message into {@link #lastRoute}; returns the number of queues or a negative error code. */
        int route(Message message);

        RoutingResult lastRoute();

        SessionTransactions transactions();

        /** Applies the resource alarms to a commit that waits for the journal. */
        void onCommitParked(RoutingResult route);

        long maxTransactionBytes();

        /** Returns 0 if transactions never time out. */
        long transactionTimeoutMillis();

        /** Whether the broker prevents the client from continuing its transactions. */
        boolean isBlocked();

        boolean isAdmin();

        /** Whether the session has created a consumer that must not receive the session's own messages. */
        boolean usesNoLocal();

        /** Whether the message is for a direct reply-to address of this broker, which has no queue. */
        boolean isDirectReply(Message message);

        /** Whether this broker could have generated the address of such a message. */
        boolean hasValidReplyAddress(Message message);

        /** Sends such a message immediately. The session may have closed. */
        void sendDirectReply(Message message);
    }

    private final Owner session;
    private final LoopContext here;
    private final TransactionIdleTimer idleTimer;
    private TransactionBuffer uncommitted;
    /** Set if an XA branch takes over the admitted commit. */
    private Consumer<AdmittedTransaction> onAdmitted;

    private List<PendingSettlement> settlements = new ArrayList<>();

    public LocalTransaction(Owner session, LoopContext here, Consumer<String> onTimeout) {
        this.here = here;
        this.session = session;
        this.uncommitted = new TransactionBuffer(session, here);
        this.idleTimer = new TransactionIdleTimer(session, here.loop, () -> {
            long millis = session.transactionTimeoutMillis();
            uncommitted.abort("idle milliseconds in a transaction", "limits.transaction-timeout", millis);
            onTimeout.accept("transaction timed out after " + millis + " ms of inactivity and was rolled back");
        });
    }

    @Override
    public void markActive() {
        idleTimer.restart();
    }

    @Override
    public int publish(Message message) {
        markActive();
        if (session.isDirectReply(message)) {
            if (!session.hasValidReplyAddress(message)) {
                return 0;
            }
            uncommitted.addReply(message);
            return 1;
        }
        int found = session.route(message);
        if (found > 0) {
            uncommitted.add(new PendingPublish(
                    message, session.lastRoute(),
                    session.host().multicastAccount(message.exchange(), message.routingKey())));
        }
        return found;
    }

    @Override
    public int publish(Message message, Producer producer) {
        if (producer != null && producer.credit() instanceof CreditReservation credit) {
            credit.spendUnreserved();
            int found = publish(message);
            credit.onRouted(found > 0 ? session.lastRoute() : RoutingResult.EMPTY);
            return found;
        }
        return publish(message);
    }

    @Override
    public void retain(Message message, Consumer<Message> onCommitted) {
        markActive();
        uncommitted.retain(message.sizeBytes(), () -> onCommitted.accept(message));
    }

    @Override
    public void settle(List<Delivery> deliveries, Delivery.Outcome outcome) {
        markActive();
        settlements.add(new PendingSettlement(List.copyOf(deliveries), outcome));
    }

    private TransactionBuffer reset() {
        idleTimer.stop();
        TransactionBuffer ended = uncommitted;
        uncommitted = new TransactionBuffer(session, here);
        settlements = new ArrayList<>();
        return ended;
    }

    @Override
    public void rollback() {
        reset().discard();
    }

    @Override
    public void commit(Callback<Void> callback) {
        List<PendingSettlement> acks = settlements;
        TransactionBuffer buffer = reset();
        if (buffer.failure() != null) {
            callback.onFailure(buffer.failure());
            return;
        }
        submit(buffer, acks, callback, here.loop.nanoTime());
    }

    private void submit(TransactionBuffer buffer, List<PendingSettlement> acks, Callback<Void> callback,
            long sinceNanos) {
        List<PendingPublish> all = buffer.seal();
        all.forEach(publish -> publish.divert(session.admission()));
        Map<QueueProxy, QueueBatch> batches = new LinkedHashMap<>();
        for (PendingPublish publish : all) {
            for (QueueProxy target : publish.route.targets()) {
                batches.computeIfAbsent(target, queue -> new QueueBatch()).publishes.add(publish);
            }
        }
        session.admission().submit(
                new CommitRequest(buffer, all, batches, acks, callback, demandByExchange(all)), this, sinceNanos);
    }

    /**
     * Runs the part of a commit that can wait or fail, and leaves the rest to the caller. Ends this transaction.
     *
     * @param pageOut whether the outcome may take long, so that the messages should leave memory
     */
    public void admit(boolean pageOut, Consumer<AdmittedTransaction> admitted, Consumer<BrokerError> failed) {
        onAdmitted = admitted;
        if (pageOut) {
            uncommitted.pageOutUnlessSmall();
        }
        commit(Callback.then(() -> {}, failed));
    }

    @Override
    public String toString() {
        return "transaction";
    }

    private final class CommitRequest extends NetAdmissionRequest implements PublishDeferrer.Deferrable {

        private final List<PendingPublish> all;
        private final Map<QueueProxy, QueueBatch> batches;
        private final List<PendingSettlement> acks;
        private final Callback<Void> callback;
        private final Map<CapacityAccount, long[]> exchanges;
        private final TransactionBuffer buffer;

        CommitRequest(
                TransactionBuffer buffer, List<PendingPublish> all, Map<QueueProxy, QueueBatch> batches,
                List<PendingSettlement> acks, Callback<Void> callback, Map<CapacityAccount, long[]> exchanges) {
            super(batches.keySet().toArray(QueueProxy[]::new), exchanges.keySet().toArray(CapacityAccount[]::new));
            this.buffer = buffer;
            this.all = all;
            this.batches = batches;
            this.acks = acks;
            this.callback = callback;
            this.exchanges = exchanges;
        }

        @Override
        protected List<QueueEntry> removedEntries() {
            return settledEntries((entry, outcome) -> freesCapacity(entry, outcome));
        }

        @Override
        protected List<QueueEntry> deadLetteredEntries() {
            return settledEntries(
                    (entry, outcome) -> outcome == Delivery.Outcome.REJECTED && !freesCapacity(entry, outcome));
        }

        private List<QueueEntry> settledEntries(BiPredicate<QueueEntry, Delivery.Outcome> filter) {
            List<QueueEntry> entries = new ArrayList<>();
            for (PendingSettlement settlement : acks) {
                for (Delivery delivery : settlement.deliveries()) {
                    if (delivery.origin() instanceof QueueEntry entry && filter.test(entry, settlement.outcome())) {
                        entries.add(entry);
                    }
                }
            }
            return entries;
        }

        @Override
        protected long bytes(int target) {
            long bytes = 0;
            for (PendingPublish publish : batches.get(targets()[target]).publishes) {
                bytes += publish.sizeBytes();
            }
            return bytes;
        }

        @Override
        protected long messages(int target) {
            return batches.get(targets()[target]).publishes.size();
        }

        @Override
        protected long exchangeBytes(CapacityAccount exchange) {
            return exchanges.getOrDefault(exchange, NOTHING)[0];
        }

        @Override
        public long exchangeMessages(CapacityAccount exchange) {
            return exchanges.getOrDefault(exchange, NOTHING)[1];
        }

        @Override
        public long memoryBytes() {
            return 0; // already charged at publish time
        }

        @Override
        protected Producer producer() {
            return null;
        }

        @Override
        protected void onBlocked(CapacityAccount account) {}

        @Override
        protected void onAdmitted() {
            for (QueueProxy target : targets()) {
                if (DeferralQueue.isName(target.queue().name()) && target.queue().isRemoved()) {
                    release(here.loop, null);
                    onRejected(new BrokerError.Unavailable("the commit was blocked until its deferral queue expired"));
                    return;
                }
            }
            for (PendingPublish publish : all) {
                if (publish.exchange != null) {
                    publish.charge(new ExchangeUsageCharge(
                            publish.exchange, publish.sizeBytes(), publish.route.size()));
                }
            }
            reserveInQueues(this);
        }

        @Override
        protected void onRejected(BrokerError error) {
            buffer.discard();
            callback.onFailure(error);
        }

        @Override
        protected void onBlockTimeout(CapacityAccount account) {
            here.counters.refusedByPolicy++;
            account.recordRejected();
            onRejected(account.blockTimeoutError());
        }

        @Override
        public List<Message> messagesBlockedBy(CapacityAccount full) {
            List<PendingPublish> blocked = all.stream()
                    .filter(each -> PublishDeferrer.accounts(each.route, each.exchange).anyMatch(full::equals))
                    .toList();
            // A record names its queues.
            return blocked.stream().anyMatch(PendingPublish::hasRecord)
                    ? null
                    : blocked.stream().map(PendingPublish::message).toList();
        }

        @Override
        public void resubmit() {
            submit(buffer, acks, callback, sinceNanos());
        }

        @Override
        protected void onCancelled() {
            buffer.discard();
            here.counters.droppedUnconfirmed += all.size();
            // The failure returns the deliveries to the caller; use a separate task to avoid re-entrancy.
            here.loop.execute(() -> callback.onFailure(
                    new BrokerError.Unavailable("connection closed while the commit was blocked")));
        }

        /** A full queue with the drop policy receives none of the transaction's messages. */
        @Override
        protected void onDropped(int target, CapacityAccount full) {
            QueueProxy queue = targets()[target];
            for (PendingPublish publish : batches.remove(queue).publishes) {
                here.counters.droppedByPolicy++;
                full.recordDropped();
                publish.removeTarget(queue, here.journal());
            }
            all.removeIf(publish -> publish.route.size() == 0);
            recountExchanges();
        }

        @Override
        protected QueueProxy[] onDropped(CapacityAccount exchange) {
            for (PendingPublish publish : all) {
                if (publish.exchange == exchange) {
                    here.counters.droppedByPolicy++;
                    exchange.recordDropped();
                    publish.discard(here.journal());
                }
            }
            all.removeIf(publish -> publish.exchange == exchange);
            batches.values().forEach(share -> share.publishes.removeIf(publish -> publish.exchange == exchange));
            batches.values().removeIf(share -> share.publishes.isEmpty());
            recountExchanges();
            return batches.keySet().toArray(QueueProxy[]::new);
        }

        private void recountExchanges() {
            exchanges.clear();
            exchanges.putAll(demandByExchange(all));
        }
    }

    private static final long[] NOTHING = {0, 0};

    /** The bytes and messages charged to each exchange account. */
    private static Map<CapacityAccount, long[]> demandByExchange(List<PendingPublish> all) {
        Map<CapacityAccount, long[]> sums = new LinkedHashMap<>();
        for (PendingPublish publish : all) {
            if (publish.exchange != null) {
                long[] sum = sums.computeIfAbsent(publish.exchange, account -> new long[2]);
                sum[0] += ExchangeUsageCharge.bytes(publish.sizeBytes(), publish.route.size());
                sum[1]++;
            }
        }
        return sums;
    }

    /** Reserves space in each queue whose length limit rejects overflow. */
    private void reserveInQueues(CommitRequest request) {
        List<QueueProxy> reserved = new ArrayList<>();
        Completion reservations = new Completion(here.loop) {
            @Override
            protected void complete(BrokerError rejection) {
                if (rejection != null) {
                    for (QueueProxy proxy : reserved) {
                        proxy.run(here.loop, () -> proxy.queue().withdraw(request.batches.get(proxy).messages()));
                    }
                    request.release(here.loop, null);
                    request.buffer.discard();
                    request.callback.onFailure(rejection);
                } else {
                    new CommitTask(request).start();
                }
            }
        };
        for (Map.Entry<QueueProxy, QueueBatch> each : request.batches.entrySet()) {
            QueueProxy proxy = each.getKey();
            if (!proxy.queue().options().rejectsOverflow()) {
                continue;
            }
            List<CommittedMessage> messages = each.getValue().messages();
            reservations.addPending();
            proxy.run(here.loop, () -> {
                BrokerError error = proxy.queue().promise(messages);
                if (error != null) {
                    reservations.fail(proxy.home().loop, error);
                } else {
                    proxy.home().loop.send(here.loop, () -> reserved.add(proxy));
                    reservations.succeed(proxy.home().loop);
                }
            });
        }
        reservations.seal();
    }

    /**
     * An admitted commit. Message bodies are journaled first, over several iterations if necessary. One commit record
     * then covers all publishes and acknowledgements, which are applied in the same iteration. The response is sent
     * when that record is durable.
     */
    private final class CommitTask implements Runnable {

        private final CommitRequest request;
        private final List<PendingPublish> all;
        private final Map<QueueProxy, QueueBatch> batches;
        private final List<PendingSettlement> acks;
        private final Callback<Void> callback;
        private final Completion done;
        private final TransactionIds ids = new TransactionIds(here, session.host().name());
        private int next;
        private boolean rejected;

        CommitTask(CommitRequest request) {
            this.request = request;
            this.all = request.all;
            this.batches = request.batches;
            this.acks = request.acks;
            this.callback = request.callback;
            this.done = new Completion(here.loop) {
                @Override
                protected void complete(BrokerError rejection) {
                    request.all.forEach(publish -> publish.onEnqueued(here.journal()));
                    ids.release(true);
                    request.buffer.releaseReplies(true);
                    callback.onSuccess(null);
                }
            };
        }

        void start() {
            for (PendingPublish each : all) {
                if (each.duplicateId != null && !ids.claim(
                        each.duplicateId, each.isJournaled(), each.route.targets()[0].queue().name(), this::reject)) {
                    return;
                }
            }
            if (all.stream().anyMatch(each -> each.route.mustPark(here.journalBackpressure, each.durable))) {
                park();
            } else if (append()) {
                finish();
            } else if (!rejected) {
                park();
            }
        }

        @Override
        public void run() {
            if (append()) {
                finish();
            } else if (!rejected) {
                here.journalBackpressure.stillFull();
            }
        }

        private void park() {
            here.journalBackpressure.park(this, batches.keySet().stream().map(QueueProxy::queue).toList());
            request.buffer.onAbort(this::abort);
            // Records the route for the alarms, whose timeout aborts a commit that waits for its own journal space.
            session.onCommitParked(RoutingResult.of(request.targets()));
        }

        private void abort(BrokerError error) {
            here.journalBackpressure.cancel(this);
            reject(error);
            here.onJournalCapacity();
            here.alarms.refreshSessions();
        }

        private void finish() {
            if (onAdmitted != null) {
                request.buffer.onAbort(null);
                ids.release(false); // a branch may stay prepared for long, and must not delay other producers
                onAdmitted.accept(new AdmittedTransaction(
                        here, request, request.buffer, all, queue -> batches.get(queue).messages()));
                return;
            }
            request.buffer.onCommitted();
            apply();
        }

        /** Rolls back a commit that cannot be journaled. */
        private void reject(BrokerError error) {
            rejected = true;
            ids.release(false);
            for (Map.Entry<QueueProxy, QueueBatch> each : batches.entrySet()) {
                List<CommittedMessage> messages = each.getValue().messages();
                each.getKey().run(here.loop, () -> each.getKey().queue().withdraw(messages));
            }
            request.release(here.loop, null);
            request.buffer.discard();
            callback.onFailure(error);
        }

        /** Journals the commit; returns false if the journal is full or the commit was rejected. */
        private boolean append() {
            BrokerJournal journal = here.journal();
            if (journal == null) {
                return true;
            }
            for (; next < all.size(); next++) {
                if (!all.get(next).appendBody(journal)) {
                    return false;
                }
            }
            if (onAdmitted != null) {
                return true;
            }
            List<CommitRecord.Publish> published = new ArrayList<>();
            for (PendingPublish publish : all) {
                if (publish.isJournaled()) {
                    published.add(publish.toCommitEntry(here.loop.currentTimeMillis()));
                }
            }
            QueueUpdateRecord settled = new QueueUpdateRecord();
            for (PendingSettlement settlement : acks) {
                for (Delivery delivery : settlement.deliveries()) {
                    if (isJournaledAccept(delivery, settlement.outcome())) {
                        QueueEntry entry = (QueueEntry) delivery.origin();
                        settled.removed(entry.queueId(), entry.position());
                    } else
                        if (settlement.outcome() == Delivery.Outcome.REJECTED
                                && delivery.origin() instanceof QueueEntry entry && entry.isJournaled()) {
                                    settled.failed(
                                            entry.queueId(), entry.position(),
                                            DeadLetterMark.REJECTED.encode());
                                }
                }
            }
            if (published.isEmpty() && settled.isEmpty()) {
                return true;
            }
            if (!journal.fits(published, settled)) {
                reject(new BrokerError.LimitReached(
                        "bytes in the record of a transaction", "commit", session.host().name(),
                        journal.maxRecordBytes()));
                return false;
            }
            long position = journal.commit(published, settled);
            if (position == BrokerJournal.NONE) {
                return false;
            }
            done.addPending();
            journal.await(position, done);
            return true;
        }

        private static boolean isJournaledAccept(Delivery delivery, Delivery.Outcome outcome) {
            return outcome == Delivery.Outcome.ACCEPTED && delivery.origin() instanceof QueueEntry entry
                    && entry.isJournaled();
        }

        private void apply() {
            ids.onCommitted();
            request.transferCapacity(here.loop);
            all.forEach(publish -> publish.onCommitted(here));
            for (int i = 0; i < request.targets().length; i++) {
                QueueProxy proxy = request.targets()[i];
                QueueBatch part = batches.get(proxy);
                boolean reserved = request.isReserved(i);
                List<CommittedMessage> messages = part.messages();
                done.addPending();
                proxy.run(here.loop, () -> {
                    proxy.queue().enqueuePromised(messages, reserved);
                    proxy.home().memory.holders().onEnqueued(proxy.queue());
                    done.succeed(proxy.home().loop);
                });
            }
            for (PendingSettlement settlement : acks) {
                for (Delivery delivery : settlement.deliveries()) {
                    if (here.journal() != null && isJournaledAccept(delivery, settlement.outcome())) {
                        ((QueueEntry) delivery.origin()).settleCommitted(here.loop);
                    } else {
                        if (settlement.outcome() == Delivery.Outcome.REJECTED
                                && delivery.origin() instanceof QueueEntry entry) {
                            entry.markCommitted();
                        }
                        done.addPending();
                        delivery.settle(settlement.outcome(), done);
                    }
                }
            }
            done.seal();
        }
    }
}
