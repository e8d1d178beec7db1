package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WorkScheduler;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Routes waiting dead letters again in slices, because one change of the routes can concern every queue. The retries of a
 * virtual host have one turn in the scheduler at a time, so they compete for the loop as one client.
 *
 * <p>A wait cancels its retry when it ends, so the limits of the waits also bound the pending retries.
 */
@LoopOwned
final class RouteRetries {

    /** The dead letters of one queue, compared by identity. */
    interface Retry {
        /** Routes them with the current table, or does nothing if they wait no longer. */
        void routeAgain();
    }

    private final WorkScheduler scheduler;
    private final SequencedSet<Retry> pending = new LinkedHashSet<>(0);
    private boolean turnRequested;

    RouteRetries(WorkScheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Runs the retry in a later task. One that is pending keeps its position, so frequent changes starve none. */
    void schedule(Retry retry) {
        pending.add(retry);
        requestTurn();
    }

    /** Does nothing unless the retry is pending. */
    void cancel(Retry retry) {
        pending.remove(retry);
    }

    private void requestTurn() {
        if (!turnRequested && !pending.isEmpty()) {
            turnRequested = true;
            scheduler.defer(DeadLetterRouter.BASE_COST, this::runTurn);
        }
    }

    private void runTurn() {
        turnRequested = false;
        if (!pending.isEmpty()) {
            Retry next = pending.removeFirst();
            requestTurn();
            next.routeAgain();
        }
    }
}
