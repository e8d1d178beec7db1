package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Routes waiting dead letters again in slices, because one change of the routes can concern every queue. The retries of a
 * virtual host are one job, so they compete for the loop as one client.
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

    private final Jobs jobs;
    private final SequencedSet<Retry> pending = new LinkedHashSet<>(0);
    private boolean running;

    RouteRetries(Jobs jobs) {
        this.jobs = jobs;
    }

    /** Runs the retry in a later task. One that is pending keeps its position, so frequent changes starve none. */
    void schedule(Retry retry) {
        pending.add(retry);
        if (!running) {
            running = true;
            jobs.submit(this::step);
        }
    }

    /** Does nothing unless the retry is pending. */
    void cancel(Retry retry) {
        pending.remove(retry);
    }

    private boolean step() {
        if (!pending.isEmpty()) {
            pending.removeFirst().routeAgain();
        }
        running = !pending.isEmpty();
        return running;
    }
}
