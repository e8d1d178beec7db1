package io.sluicemq.api.users;

import java.util.Arrays;
import java.util.Optional;

/** A resource that can be limited per user. */
public enum UserLimit {
    CONNECTIONS("max-connections"),
    /** Channels or sessions, over all connections. */
    CHANNELS("max-channels"),
    /** Existing queues that the user declared, over any protocol. */
    QUEUES("max-queues"),
    /** The size of a published message. */
    MESSAGE_BYTES("max-message-size"),
    /** Published messages per second, over all connections. */
    PUBLISH_RATE("max-publish-rate"),
    /** Published bytes per second, over all connections. */
    PUBLISH_BYTE_RATE("max-publish-byte-rate");

    private final String key;

    UserLimit(String key) {
        this.key = key;
    }

    /** Returns the key used in files and the HTTP API. */
    public String key() {
        return key;
    }

    /** Returns whether 0 is a valid limit. */
    public boolean mayBeZero() {
        return this == CONNECTIONS || this == CHANNELS || this == QUEUES;
    }

    public static Optional<UserLimit> fromKey(String key) {
        return Arrays.stream(values()).filter(each -> each.key.equals(key)).findFirst();
    }
}
