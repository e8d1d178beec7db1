package io.sluicemq.broker.session;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.session.Broker.SessionSpec;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.memory.ResourceAlarmMonitor;
import io.sluicemq.broker.transaction.LocalTransaction.PendingCommit;
import io.sluicemq.broker.transaction.SessionTransactions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the resource alarms block one session, and notifies its listener. A memory alarm blocks a session
 * that publishes to a queue above its share or that holds much memory itself. A disk alarm blocks a session whose
 * publishes wait for the journal. Owned by the session's loop.
 *
 * <p>A publish never unblocks the session directly, because the protocol reacts by publishing its parked messages.
 *
 * <p>A blocked session cannot finish its transactions, so it would wait forever for a resource that they hold. Such
 * transactions are rolled back after a timeout, which gives paging and consumers time to clear the alarm first.
 */
@LoopOwned
final class SessionAlarmState {

    private static final long TRANSACTION_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    final SessionTransactions transactions;
    private final LoopContext context;
    private final ResourceAlarmMonitor alarms;
    private final SessionListener listener;
    private final SessionSpec spec;
    private final ConnectionIdentity client;
    /** The route of the publish that blocked the session, or else of its latest one. */
    private RoutingResult route = RoutingResult.EMPTY;
    /** Whether that publish was persistent and arrived during a disk alarm. */
    private boolean needsDisk;
    /** Whether the session was blocked at a publish, and not merely notified because of an earlier one. */
    private boolean publishBlocked;

    /** Whether the protocol passes on transacted publishes during a memory alarm, so that commits must wait instead. */
    private boolean holdsCommits;

    private final List<PendingCommit> heldCommits = new ArrayList<>(0);

    private boolean retryScheduled;
    private long bufferedBytes;
    private boolean blocked;
    private boolean closed;
    private final OneShotTimer transactionTimeout;

    SessionAlarmState(LoopContext context, SessionSpec spec, ConnectionIdentity client) {
        this.context = context;
        this.alarms = context.alarms;
        this.listener = spec.listener();
        this.spec = spec;
        this.client = client;
        this.transactionTimeout = new OneShotTimer(context.loop);
        this.transactions = new SessionTransactions(context, this::refreshLater);
    }

    boolean isBlocked() {
        return blocked;
    }

    RoutingResult route() {
        return route;
    }

    long bufferedBytes() {
        return bufferedBytes;
    }

    void addBufferedBytes(long delta) {
        boolean exceeded = blocked && exceedsBufferShare();
        bufferedBytes += delta;
        if (exceeded && !exceedsBufferShare()) {
            refreshLater();
        }
    }

    /** Blocks the session if an alarm applies to a publish that it has sent or is about to send. */
    void onPublish(RoutingResult target, boolean persistent) {
        if (publishBlocked) {
            return;
        }
        route = target;
        needsDisk = persistent && alarms.hasDiskAlarm();
        if (alarms.isActive()) {
            publishBlocked = reason(route, needsDisk) != null;
            if (publishBlocked) {
                refresh();
            } else {
                refreshLater();
            }
        }
    }

    /** Starts to hold commits. Returns false if even uncommitted messages must not arrive. */
    boolean holdCommits() {
        holdsCommits = true;
        return !alarms.blocksAllProducers() && !transactions.exceedsMemoryShare();
    }

    /** A disk alarm needs no check, because a commit waits for the journal. */
    void submit(PendingCommit commit) {
        RoutingResult target = holdsCommits && alarms.hasMemoryAlarm() ? commit.route() : RoutingResult.EMPTY;
        if (retryScheduled) {
            heldCommits.add(commit); // it must not overtake the commits that are about to be submitted
        } else if (target.size() > 0 && reason(target, false) != null) {
            heldCommits.add(commit);
            onPublish(target, false);
        } else {
            commit.submit();
        }
    }

    void retryCommits() {
        if (!heldCommits.isEmpty() && !retryScheduled) {
            retryScheduled = true;
            context.loop.execute(() -> {
                retryScheduled = false;
                takeCommits().forEach(this::submit);
            });
        }
    }

    void cancelCommits() {
        holdsCommits = false;
        takeCommits().forEach(PendingCommit::cancel);
    }

    private List<PendingCommit> takeCommits() {
        List<PendingCommit> taken = List.copyOf(heldCommits);
        heldCommits.clear();
        return taken;
    }

    private void refreshLater() {
        if (blocked) {
            context.loop.execute(alarms::refreshSessions);
        }
    }

    void refresh() {
        if (closed) {
            return;
        }
        if (alarms.hasMemoryAlarm() && transactions.count() > 0) {
            // Use a separate task: the caller may be a transaction in the middle of an update.
            context.loop.execute(transactions::pageOut);
        }
        String reason = reason(route, needsDisk);
        if (reason != null) {
            transactionTimeout.start(TRANSACTION_TIMEOUT_NANOS, () -> {
                transactions.abortHolders();
                retryCommits();
            });
        }
        if (blocked == (reason != null)) {
            return;
        }
        blocked = !blocked;
        if (reason != null) {
            alarms.onSessionBlocked(reason, spec.virtualHost(), client.label());
            listener.onResourceAlarm(reason);
        } else {
            publishBlocked = false;
            needsDisk = false;
            transactionTimeout.cancel();
            listener.onResourceAlarmCleared();
        }
    }

    /** Returns the reason of the alarm that blocks a publish of this session, or null. */
    @Nullable
    String reason(RoutingResult target, boolean persistent) {
        if (alarms.hasDiskAlarm() && (alarms.blocksAllProducers() || waitsForJournal(target, persistent))) {
            return alarms.reason();
        }
        boolean needsMemory = alarms.hasMemoryAlarm()
                && (alarms.blocksAllProducers()
                        || exceedsBufferShare()
                        || transactions.exceedsMemoryShare()
                        || target.exceedsMemoryShare());
        return needsMemory ? alarms.memoryReason() : null;
    }

    private boolean exceedsBufferShare() {
        return bufferedBytes > context.memory.budget().limits().sessionInputShareBytes();
    }

    private boolean waitsForJournal(RoutingResult target, boolean persistent) {
        // Persistence is unknown until a message is in memory, where it would then stay for the whole disk alarm.
        boolean mayBePersistent = persistent || context.memory.holders().isReserveLow();
        return (mayBePersistent && target.isJournaled())
                || target.mustWaitForJournal(context.journalBackpressure, false);
    }

    void close() {
        closed = true;
        if (blocked) {
            transactionTimeout.cancel();
            // A commit that waits for the journal outlives its session.
            context.loop.execute(transactions::abortHolders);
        }
    }
}
