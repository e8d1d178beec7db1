package io.sluicemq.broker.journal;

import io.sluicemq.api.Completion;
import io.sluicemq.base.Loop;
import org.jspecify.annotations.Nullable;

/** The completion of a publish that must be stored only once: it arrived over a link or has a duplicate ID. */
public abstract class ExactlyOnceCompletion extends Completion {

    protected ExactlyOnceCompletion(Loop loop) {
        super(loop);
    }

    /** Returns the sequence to store in the message's record, or null. */
    public @Nullable TransferSource sequence() {
        return null;
    }

    /** Returns whether the target queue has promised capacity under its length limit. Called on the queue's loop. */
    public boolean isPromised() {
        return false;
    }

    /**
     * Returns whether a length limit may reject the message after {@link #onStored}. If not, a limit that a policy has
     * added since the message was routed does not apply to it. Called on the queue's loop.
     */
    public abstract boolean mayBeRejected();

    /** The message was admitted and, if durable, appended. It is about to be passed to this number of queues. */
    public abstract void onStored(int queues);
}
