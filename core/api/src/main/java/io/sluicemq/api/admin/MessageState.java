package io.sluicemq.api.admin;

import java.util.Locale;

/** The state of a message in its queue. */
public enum MessageState {
    /** A consumer, a transaction or an admin operation has the message. */
    UNACKNOWLEDGED,
    /** The message waits for its redelivery delay. */
    DELAYED,
    /** The message waits for a consumer, in memory or paged out. */
    READY,
    /** The message waits for its delivery time. */
    SCHEDULED,
    /** The broker has confirmed the message, which waits outside the queue for capacity. */
    DEFERRED,
    /** The message has failed or expired, and waits in its queue for its dead-letter target. */
    DEAD_LETTERING;

    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
