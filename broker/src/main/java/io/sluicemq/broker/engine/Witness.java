package io.sluicemq.broker.engine;

import io.sluicemq.api.Completion;

/** A component, such as a replica or an auditor, that confirms and responses wait for besides the journal. */
public interface Witness {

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
     * Called on the completion's loop before the response is sent. To delay it, call {@link Completion#hold} during
     * this call and {@link Completion#met} later, or {@link Completion#metFromOutside} from any thread.
     */
    void command(Command command, Completion completion);
}
