package io.sluicemq.api.placement;

import io.sluicemq.base.CountFormat;

/**
 * The contents of a virtual host. A message counts once for each queue that holds it.
 *
 * @param messages the messages that a move copies
 * @param bytes the approximate size of their journal records
 * @param nonPersistentMessages the messages that cannot move: those of temporary queues, and the transient ones that
 *     wait in a prepared transaction or that the journal has no space for
 */
public record VirtualHostSize(long messages, long bytes, long nonPersistentMessages) {
    /** Explains to an operator why {@link #nonPersistentMessages} forbid a move. */
    public String describeUnmovable() {
        return "it has " + CountFormat.format(nonPersistentMessages, "non-persistent message")
                + " that cannot move; consume them, or add --discard-non-persistent";
    }
}
