package io.sluicemq.broker.journal;

import io.sluicemq.api.Completion;

/** A component, such as a replica or an auditor, that confirms and responses wait for besides the journal. */
public interface CompletionParticipant {

    /** The kind of command awaiting a response. */
    enum Command {
        PUBLISH,
        SETTLE,
        COMMIT,
        DECLARE,
        BIND,
        UNBIND,
        DELETE,
        PURGE
    }

    /**
     * Called on the completion's loop before the response is sent. To delay it, call {@link Completion#addPending} during
     * this call and {@link Completion#succeed} later, or {@link Completion#succeedFromAnyThread} from any thread.
     */
    void onCommand(Command command, Completion completion);
}
