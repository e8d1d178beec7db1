package io.sluicemq.broker.engine;

import io.sluicemq.api.Message;
import io.sluicemq.broker.routing.RouteSet;
import java.util.Arrays;

/**
 * The queues that a message is routed to. Immutable.
 *
 * @param loggedIds the ids of the journaled targets
 * @param isSelective whether any target filters messages; see {@link #forMessage}
 */
record Route(QueueProxy[] targets, long[] loggedIds, boolean isSelective) {

    static final Route NOWHERE = new Route(new QueueProxy[0], new long[0], false);

    static Route of(RouteSet<QueueProxy> found) {
        int size = found.size();
        if (size == 0) {
            return NOWHERE;
        }
        QueueProxy[] targets = new QueueProxy[size];
        for (int i = 0; i < size; i++) {
            targets[i] = found.get(i);
        }
        return of(targets);
    }

    static Route of(QueueProxy... targets) {
        int logged = 0;
        boolean selective = false;
        for (QueueProxy target : targets) {
            selective |= target.queue().options().isSelective();
            logged += target.queue().isLogged() ? 1 : 0;
        }
        long[] ids = new long[logged];
        int next = 0;
        for (QueueProxy target : targets) {
            if (target.queue().isLogged()) {
                ids[next++] = target.queue().id();
            }
        }
        return new Route(targets, ids, selective);
    }

    /** Applies the targets' selectors and no-local filters; {@code publisher} is the producer's client ID. */
    Route forMessage(Message message, String publisher) {
        int count = 0;
        QueueProxy[] takers = new QueueProxy[targets.length];
        for (QueueProxy target : targets) {
            if (target.queue().options().takes(message, publisher)) {
                takers[count++] = target;
            }
        }
        return count == targets.length ? this : count == 0 ? NOWHERE : of(Arrays.copyOf(takers, count));
    }

    int size() {
        return targets.length;
    }

    /** Whether any target requires a capacity reservation. */
    boolean isLimited() {
        for (QueueProxy target : targets) {
            if (target.queue().account().isLimited()) {
                return true;
            }
        }
        return false;
    }

    boolean isLogged() {
        return loggedIds.length > 0;
    }
}
