package io.sluicemq.api.producer;

import java.util.Locale;

/**
 * Every reason for which the broker pauses reading from a connection, withholds its credit or delays its confirms. A
 * read pause cannot be started without one, and {@code sluicemq why} shows each together with its holder.
 */
public enum WaitReason {
    HANDSHAKE("the broker to complete the handshake"),
    PENDING_REQUESTS("its pending requests to complete"),
    CONGESTION("congested event loops to catch up"),
    JOURNAL_CAPACITY("the journal to accept more data"),
    JOURNAL_SYNC("the journal to sync"),
    JOURNAL_READ("its blocked messages to be read back from the journal"),
    REPLICATION("a majority of the cluster to store the journal"),
    YIELDING("its turn on the event loop"),
    THROTTLED("consumers to catch up"),
    FULL_ADDRESS("capacity in a full address"),
    RATE_LIMIT("a rate limit to admit its messages"),
    DISPATCH_RATE("a queue's dispatch rate to allow further deliveries"),
    CONVERSION("the conversion of a large message"),
    OUTPUT("the client to read pending output"),
    ALARM("a resource alarm to clear"),
    INPUT_MEMORY("memory for incoming data"),
    MAINTENANCE("the broker to close it for planned maintenance");

    private final String description;

    WaitReason(String description) {
        this.description = description;
    }

    /** Returns a phrase that completes "The connection waits for". */
    public String description() {
        return description;
    }

    /** Returns the name in the HTTP API, such as {@code full_address}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
