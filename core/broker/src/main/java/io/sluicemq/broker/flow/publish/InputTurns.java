package io.sluicemq.broker.flow.publish;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.SessionListener;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WorkScheduler;

/** Pauses a connection's input while the broker works on its messages, or other connections have their turn to route. */
@LoopOwned
public final class InputTurns {

    private final WorkScheduler matching;
    private final SessionListener listener;
    private long fanOutCost;
    private boolean awaitsTurn;
    private int pauses;

    InputTurns(WorkScheduler matching, SessionListener listener) {
        this.matching = matching;
        this.listener = listener;
    }

    WorkScheduler scheduler() {
        return matching;
    }

    /** Pauses the input until its next turn if the loop's slice of matching work is exhausted. */
    public void chargeWork(long cost) {
        if (cost <= MessageFilter.INLINE_COST || awaitsTurn || matching.tryCharge(cost)) {
            return;
        }
        awaitsTurn = true;
        pause();
        matching.defer(cost, () -> {
            awaitsTurn = false;
            resume();
        });
    }

    /** Charges a publish to several queues, whose work the size of a socket read does not bound. */
    public void chargeFanOut(int queues) {
        fanOutCost += queues * WorkScheduler.ENQUEUE_COST;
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
