package io.sluicemq.api.link;

import java.util.Locale;

/** Whether a link transfers messages, and if not, why. */
public enum LinkState {
    /** There is no connection to the peer. */
    CONNECTING,
    /** The receiving queue has no consumers. */
    NO_DEMAND,
    /** The receiving queue's consumers have all the messages that they can process. */
    NO_CAPACITY,
    /** The receiver withholds credit, typically because its queue is full. */
    NO_CREDIT,
    /** One side rejected the login, the link or a message. */
    REFUSED,
    /** The sender holds messages that the receiver may already have stored. */
    IN_DOUBT,
    FLOWING;

    /** Whether messages are held up by a failure or a limit, as opposed to a lack of consumers. */
    public boolean isBlocked() {
        return this != FLOWING && this != NO_DEMAND && this != NO_CAPACITY;
    }

    /** Returns the name shown to operators, such as {@code no-credit}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
