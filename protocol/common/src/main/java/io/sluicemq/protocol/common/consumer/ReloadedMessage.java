package io.sluicemq.protocol.common.consumer;

import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.api.OutputHold;
import io.sluicemq.base.LoopOwned;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The message of an unsettled delivery that is sent once more. Owned by the connection's event loop. */
@LoopOwned
public final class ReloadedMessage {

    private @Nullable Message message;
    private @Nullable Runnable onLoaded;
    private OutputHold hold = OutputHold.NONE;
    private boolean requested;
    private boolean completed;

    /**
     * Requests the message on the first call. Returns whether the request has completed; if not, {@code resume} runs
     * when it does, unless {@link #release} is called first.
     */
    public boolean load(Delivery delivery, BrokerSession session, Runnable resume) {
        if (!requested) {
            requested = true;
            delivery.reloadMessage(session.loop(), result -> complete(result, session));
            onLoaded = completed ? null : resume;
        }
        return completed;
    }

    private void complete(@Nullable Message result, BrokerSession session) {
        if (completed) {
            return;
        }
        completed = true;
        message = result;
        if (result != null) {
            hold = session.holdOutput(result.body());
        }
        if (onLoaded != null) {
            onLoaded.run();
        }
    }

    /** After loading, false means that the message could not be read and the delivery must be requeued instead. */
    public boolean isPresent() {
        return message != null;
    }

    public Message get() {
        return Objects.requireNonNull(message, "the delivery's message is not loaded");
    }

    /** Drops the message or abandons the request. May be called repeatedly. */
    public void release() {
        OutputHold released = hold;
        hold = OutputHold.NONE;
        message = null;
        completed = true;
        released.release();
    }
}
