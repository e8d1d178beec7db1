package io.sluicemq.api.producer;

import io.sluicemq.api.message.MessageFilter;

/** Why the broker did not route a message. */
public enum PublishRefusal implements PublishResult {

    /** The exchange does not exist. */
    NO_EXCHANGE,

    /** The exchange is reachable only through bindings. */
    INTERNAL_EXCHANGE,

    /** Access is denied; {@link ProducerOperations#checkPublishAccess} returns the reason. */
    NO_ACCESS,

    /** Matching the message would exceed {@link MessageFilter#MAX_COST}. */
    MATCHING_LIMIT;

    /** The description of {@link #MATCHING_LIMIT} for clients. */
    public static final String MATCHING_LIMIT_REASON =
            "message exceeds the matching work limit; reduce its headers or routing keys, or the bindings";

    @Override
    public int queueCount() {
        return 0;
    }

    @Override
    public boolean isUnroutable() {
        return false;
    }
}
