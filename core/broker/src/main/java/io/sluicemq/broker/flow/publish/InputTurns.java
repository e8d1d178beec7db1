package io.sluicemq.broker.flow.publish;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;

/** Pauses a connection's input while the broker works on its messages, or other connections have their turn to route. */
@LoopOwned
public final class InputTurns {

    private final Jobs jobs;
    private final SessionListener listener;
    private long fanOutCost;
    private boolean awaitsTurn;
    private int pauses;

    InputTurns(Jobs jobs, SessionListener listener) {
        this.jobs = jobs;
        this.listener = listener;
    }

    Jobs jobs() {
        return jobs;
    }

    /** Pauses the input until its next turn if the loop has no time for more matching. */
    public void chargeWork(long cost) {
        if (cost > MessageFilter.INLINE_COST && !awaitsTurn && !jobs.hasTimeToExamine(cost)) {
            awaitTurn();
        }
    }

    private void awaitTurn() {
        awaitsTurn = true;
        pause();
        jobs.execute(() -> {
            awaitsTurn = false;
            resume();
        });
    }

    /** Charges a publish to several queues, whose work the size of a socket read does not bound. */
    public void chargeFanOut(int queues) {
        fanOutCost += (long) queues * TouchedEntries.BYTES_PER_ENTRY;
        if (fanOutCost > MessageFilter.INLINE_COST) {
            chargeWork(fanOutCost);
            fanOutCost = 0;
        }
    }

    /** Pauses the input until the corresponding {@link #resume}. */
    void pause() {
        if (pauses++ == 0) {
            listener.onYield(true);
        }
    }

    void resume() {
        if (--pauses == 0) {
            listener.onYield(false);
        }
    }
}
