package io.sluicemq.broker.session;

import io.sluicemq.api.SessionListener;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.alarm.ResourceAlarmMonitor;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.RoutingResult;

/**
 * Decides whether the resource alarms block one session, and notifies its listener. A memory alarm blocks a session
 * that publishes to a queue above its share or that holds much memory itself. A disk alarm blocks a session whose
 * publishes wait for the journal. Owned by the session's loop.
 *
 * <p>Only {@link #refresh} unblocks the session, because the protocol reacts by publishing its parked messages.
 */
@LoopOwned
final class SessionAlarmState {

    /** Above the fair share for parked frames, which a blocked session cannot release. */
    private static final int MAX_SHARE_DIVISOR = 4;

    private final LoopContext context;
    private final ResourceAlarmMonitor alarms;
    private final SessionListener listener;
    private final boolean blockedByAnyAlarm;
    /** The publish that blocked the session, or else its latest one. */
    private RoutingResult route = RoutingResult.EMPTY;
    private boolean persistent;
    private long memoryBytes;
    private boolean blocked;
    private boolean closed;

    /** @param blockedByAnyAlarm true for a session that fails instead of waiting, and must know before it publishes */
    SessionAlarmState(LoopContext context, SessionListener listener, boolean blockedByAnyAlarm) {
        this.context = context;
        this.alarms = context.alarms;
        this.listener = listener;
        this.blockedByAnyAlarm = blockedByAnyAlarm;
    }

    boolean isBlocked() {
        return blocked;
    }

    /** The message memory that the session holds outside queues. */
    long memoryBytes() {
        return memoryBytes;
    }

    void addMemoryBytes(long delta) {
        boolean exceeded = blocked && exceedsMemoryShare();
        memoryBytes += delta;
        if (exceeded && !exceedsMemoryShare()) {
            context.loop.execute(alarms::refreshSessions);
        }
    }

    /** Blocks the session if an alarm applies to a publish that it has sent or is about to send. */
    void onPublish(RoutingResult target, boolean isPersistent) {
        if (!blocked) {
            route = target;
            persistent = isPersistent;
            if (alarms.isActive()) {
                refresh();
            }
        }
    }

    void refresh() {
        if (closed || blocked == mustBlock()) {
            return;
        }
        blocked = !blocked;
        if (blocked) {
            listener.onResourceAlarm(alarms.reason());
        } else {
            listener.onResourceAlarmCleared();
        }
    }

    private boolean mustBlock() {
        return alarms.blocksAllProducers()
                || (alarms.isActive() && blockedByAnyAlarm)
                || (alarms.hasMemoryAlarm() && (exceedsMemoryShare() || route.exceedsMemoryShare()))
                || (alarms.hasDiskAlarm() && waitsForJournal());
    }

    private boolean exceedsMemoryShare() {
        return memoryBytes > context.memory.budget().budgetBytes() / MAX_SHARE_DIVISOR;
    }

    private boolean waitsForJournal() {
        return (persistent && route.isJournaled()) || route.mustPark(context.journalBackpressure, persistent);
    }

    void close() {
        closed = true;
    }
}
