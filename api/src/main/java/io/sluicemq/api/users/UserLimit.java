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
    MESSAGE_BYTES("max-message-size");

    private final String key;

    UserLimit(String key) {
        this.key = key;
    }

    /** Returns the key used in files and the HTTP API. */
    public String key() {
        return key;
    }

    public static Optional<UserLimit> fromKey(String key) {
        return Arrays.stream(values()).filter(each -> each.key.equals(key)).findFirst();
    }
}
