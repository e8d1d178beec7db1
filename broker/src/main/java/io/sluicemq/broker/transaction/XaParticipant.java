package io.sluicemq.broker.transaction;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.PublishResult;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.eventloop.SlicedTask;
import io.sluicemq.broker.queue.PreparedMessages;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** One session's work in one branch. Owned by the session's loop, and may outlive the session. */
@LoopOwned
final class XaParticipant {

    /** A branch's prepared entries in a set of queues. */
    record Holdings(Set<Queue> queues, long sends, long acknowledgements, long messageBytes, int directReplies) {}

    private static final AdmittedTransaction.Batch NO_SENDS = new AdmittedTransaction.Batch(List.of(), false);

    private final XaId xid;
    private final Loop loop;
    /** Starts without an end. The sessions of an OpenWire connection share one participant. */
    private int associations;

    private final ServerXaSession session;
    private final LocalTransaction transaction;
    private final List<Delivery> deliveries = new ArrayList<>(0);
    private final List<Function<Boolean, List<Delivery>>> undoAcknowledgements = new ArrayList<>(0);
    private @Nullable AdmittedTransaction admitted;
    private boolean open = true;
    private boolean prepared;
    private boolean completed;

    /** The charges to the user for work that is ended but not prepared, and for a closed session. */
    private long workBytes;
    private long closedSessionBytes;

    private long journalBytes;

    XaParticipant(ServerXaSession session, XaId xid) {
        this.session = session;
        this.xid = xid;
        this.loop = session.here().loop();
        this.transaction = new LocalTransaction(session.owner(), session.here(), _ -> session.withBranch(
                this, branch -> branch.abort(XaResult.Code.XA_RBTIMEOUT, "it exceeded limits.transaction-timeout")));
    }

    XaId xid() {
        return xid;
    }

    Loop loop() {
        return loop;
    }

    int associations() {
        return associations;
    }

    void setAssociations(int associations) {
        this.associations = associations;
    }

    void addAssociations(int delta) {
        associations += delta;
    }

    boolean isOpen() {
        return open;
    }

    boolean isCompleted() {
        return completed;
    }

    PublishResult publish(Message message) {
        return transaction.publish(message);
    }

    /** @param undo runs on a rollback with whether the work was prepared, and returns the deliveries to requeue */
    void acknowledge(List<Delivery> acknowledged, Function<Boolean, List<Delivery>> undo) {
        transaction.settle(acknowledged, Delivery.Outcome.ACCEPTED);
        deliveries.addAll(acknowledged);
        undoAcknowledgements.add(undo);
    }

    /** Ended work can outlive its session, so it counts against the user's limit. It stays in memory up to half of it. */
    void onEnded() {
        if (!open) {
            return;
        }
        transaction.markActive();
        if (!tryChargeWork(memory().limit() / 2)) {
            transaction.uncommitted().pageOutAll();
            // A large transaction has its own limit, and can still commit in one phase.
            if (!tryChargeWork(0) && !TransactionBuffer.isLarge(uncommittedBytes())) {
                abortAtLimit();
            }
        }
    }

    /** No alarm can page out or roll back the work of a closed session, so it must fit the user's limit now. */
    void onSessionClosed(long sessionBytes) {
        if (!completed) {
            closedSessionBytes = sessionBytes;
            adjustMemory(sessionBytes);
            session.here().memory().adjust(sessionBytes);
        }
        if (open && associations == 0) {
            transaction.uncommitted().pageOutAll();
            if (!tryChargeWork(0)) {
                abortAtLimit();
            }
        }
    }

    private long uncommittedBytes() {
        return transaction.uncommitted().memoryBytes() + (long) Message.OVERHEAD_BYTES * deliveries.size();
    }

    private boolean tryChargeWork(long headroom) {
        setJournalBytes(transaction.uncommitted().journalBytes());
        long bytes = uncommittedBytes() - workBytes;
        if (bytes <= 0) {
            memory().acquire(bytes);
        } else if ((headroom > 0 && bytes > memory().headroom() - headroom) || !memory().tryAcquire(bytes)) {
            return false;
        }
        session.here().counters().add(Counter.XA_BYTES, bytes);
        workBytes += bytes;
        return true;
    }

    private Share memory() {
        return session.registry().memory().user(session.user());
    }

    private void abortAtLimit() {
        BrokerError error = session.registry().memoryLimitReached(session.user());
        session.here().metrics().limitExceeded("XA branch " + xid + ", because " + describe(error));
        session.withBranch(this, branch -> branch.abort(error));
    }

    private void adjustMemory(long bytes) {
        if (bytes != 0) {
            memory().acquire(bytes);
            session.here().counters().add(Counter.XA_BYTES, bytes);
        }
    }

    private void setJournalBytes(long bytes) {
        if (bytes != journalBytes) {
            session.registry().journalBytes().user(session.user()).acquire(bytes - journalBytes);
            journalBytes = bytes;
            session.owner().transactions().disk().onUsageChanged();
        }
    }

    /** Reserves capacity and hands the work to the queues. {@code held} runs when their records are appended. */
    void prepare(long branch, boolean onePhase, Consumer<Holdings> held, Consumer<BrokerError> failed) {
        if (!open) {
            failed.accept(new BrokerError.Unavailable("a session's work was discarded"));
            return;
        }
        open = false;
        transaction.admit(!onePhase, result -> hold(branch, result, held), failed::accept);
    }

    static XaResult refusal(BrokerError error) {
        return new XaResult(XaResult.Code.XAER_RMERR, describe(error), error);
    }

    static String describe(BrokerError error) {
        return switch (error) {
            case BrokerError.AddressFull full -> "address '" + full.address() + "' is full: " + full.reason();
            case BrokerError.LimitReached limit ->
                "the limit of " + limit.limit() + " " + limit.resource() + " is reached (" + limit.name() + ")";
            case BrokerError.Overloaded overloaded -> overloaded.reason();
            case BrokerError.Unavailable unavailable -> unavailable.reason();
            case BrokerError.InvalidArgument invalid -> invalid.reason();
            case BrokerError.NotFound deleted -> "queue '" + deleted.name() + "' was deleted";
            default -> error.toString();
        };
    }

    private void hold(long branch, AdmittedTransaction result, Consumer<Holdings> held) {
        admitted = result;
        prepared = true;
        adjustMemory(-workBytes); // the branch charges the holdings instead
        workBytes = 0;
        setJournalBytes(result.journalBytes());
        Map<Queue, AdmittedTransaction.Batch> batches = result.batches();
        Map<Queue, List<QueueEntry>> entries = new HashMap<>();
        for (Delivery delivery : deliveries) {
            if (delivery.origin() instanceof QueueEntry entry && !entry.isUnsettledCopy()) {
                Queue queue = Queue.of(entry);
                entries.computeIfAbsent(queue, _ -> new ArrayList<>()).add(entry);
                batches.putIfAbsent(queue, NO_SENDS);
            }
        }
        long sends = batches.entrySet().stream()
                .filter(each -> each.getKey().kind().visibility() != QueueKind.Visibility.HIDDEN)
                .mapToLong(each -> each.getValue().messages().size()).sum();
        Function<Queue, SlicedTask.Step> hold = queue -> {
            AdmittedTransaction.Batch batch = requireNonNull(batches.get(queue));
            List<QueueEntry> acknowledged = entries.getOrDefault(queue, List.of());
            return SlicedTask.ranges(Math.max(batch.messages().size(), acknowledged.size()),
                    (from, to) -> queue.prepared().hold(branch, PreparedMessages.slice(batch.messages(), from, to),
                            batch.reserved(), PreparedMessages.slice(acknowledged, from, to)));
        };
        Holdings holdings =
                new Holdings(batches.keySet(), sends, deliveries.size(), result.memoryBytes(), result.directReplies());
        session.registry().onQueues(loop, batches.keySet(), hold,
                () -> result.onHeld(new SlicedTask(session.here().tasks())).then(() -> held.accept(holdings)).start());
    }

    /** Fails a prepare that waits for capacity. */
    void cancelPrepare() {
        session.owner().admission().cancel(transaction);
    }

    /** Releases or transfers the capacity. The caller starts the task, which on commit settles the deliveries. */
    SlicedTask complete(boolean commit) {
        SlicedTask task = new SlicedTask(session.here().tasks());
        open = false;
        completed = true;
        adjustMemory(-workBytes - closedSessionBytes);
        session.here().memory().adjust(-closedSessionBytes);
        workBytes = 0;
        closedSessionBytes = 0;
        setJournalBytes(0);
        transaction.rollback();
        if (admitted != null) {
            admitted.complete(commit, task);
            admitted = null;
        }
        if (commit) {
            task.forEach(deliveries, delivery -> delivery.settle(Delivery.Outcome.ACCEPTED));
            undoAcknowledgements.clear();
        }
        session.removeIfUnused(this);
        return task.then(deliveries::clear);
    }

    /** Returns a task to start after a rollback, once the queues no longer hold the messages for this branch. */
    SlicedTask returnDeliveries() {
        List<Delivery> requeued = new ArrayList<>();
        SlicedTask task = new SlicedTask(session.here().tasks());
        task.forEach(List.copyOf(undoAcknowledgements), undo -> requeued.addAll(undo.apply(prepared)));
        undoAcknowledgements.clear();
        int[] next = {0};
        return task.repeat(() -> {
            boolean found = next[0] < requeued.size();
            if (found) {
                requeued.get(next[0]++).settle(Delivery.Outcome.REQUEUED);
            }
            return found;
        });
    }
}
