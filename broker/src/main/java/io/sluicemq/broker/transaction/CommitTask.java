package io.sluicemq.broker.transaction;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.LoopOwned;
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
import io.sluicemq.broker.transaction.LocalTransaction.PendingSettlement;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An admitted commit. Message bodies are journaled first, over several iterations if necessary. One commit record
 * then covers all publishes and acknowledgements, which are applied in the same iteration. The response is sent
 * when that record is durable.
 */
@LoopOwned
final class CommitTask implements Runnable {

    private final CommitRequest request;
    private final LocalTransaction.Owner session;
    private final LoopContext here;
    /** Null unless an XA branch takes over before the commit record. */
    private final @Nullable Consumer<AdmittedTransaction> onAdmitted;
    private final List<PendingPublish> all;
    private final List<PendingSettlement> acks;
    private final Completion done;
    private final TransactionIds ids;
    private int next;
    private boolean rejected;

    CommitTask(CommitRequest request) {
        this.request = request;
        this.session = request.transaction.session;
        this.here = request.transaction.here;
        this.onAdmitted = request.transaction.onAdmitted;
        this.ids = new TransactionIds(here, session.host().name());
        this.all = request.all;
        this.acks = request.acks;
        this.done = new Completion(here.loop) {
            @Override
            protected void complete(@Nullable BrokerError rejection) {
                request.all.forEach(publish -> publish.onEnqueued(here));
                ids.release(true);
                request.buffer.releaseReplies(true);
                request.callback.onSuccess(null);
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
        here.journalBackpressure.park(this, request.batches.keySet().stream().map(QueueProxy::queue).toList());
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
            onAdmitted.accept(new AdmittedTransaction(request));
            return;
        }
        request.buffer.onCommitted();
        apply();
    }

    /** Rolls back a commit that cannot be journaled. */
    private void reject(BrokerError error) {
        rejected = true;
        ids.release(false);
        request.withdraw(request.batches.keySet(), error);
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
                } else if (settlement.outcome() == Delivery.Outcome.REJECTED && isJournaled(delivery)) {
                    QueueEntry entry = (QueueEntry) delivery.origin();
                    settled.failed(entry.queueId(), entry.position(), DeadLetterMark.REJECTED.encode());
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
        return outcome == Delivery.Outcome.ACCEPTED && isJournaled(delivery);
    }

    private static boolean isJournaled(Delivery delivery) {
        return delivery.origin() instanceof QueueEntry entry && entry.isJournaled();
    }

    private void apply() {
        ids.onCommitted();
        request.transferCapacity(here.loop);
        all.forEach(publish -> publish.onCommitted(here));
        for (int i = 0; i < request.targets().length; i++) {
            QueueProxy proxy = request.targets()[i];
            boolean reserved = request.isReserved(i);
            List<CommittedMessage> messages = request.messagesFor(proxy);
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
