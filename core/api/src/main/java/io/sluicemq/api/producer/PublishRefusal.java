package io.sluicemq.api.producer;

import io.sluicemq.api.message.MessageFilter;
import org.jspecify.annotations.Nullable;

/** Why the broker did not route a message. */
public enum PublishRefusal implements PublishResult {

    /** The exchange does not exist. */
    NO_EXCHANGE,

    /** The exchange is reachable only through bindings. */
    INTERNAL_EXCHANGE,

    /** Access is denied; {@link ProducerOperations#checkPublishAccess} returns the reason. */
    NO_ACCESS,

    /** Matching the message would exceed {@link MessageFilter#MAX_COST}. */
    MATCHING_LIMIT,
    /** A divert selects the message, but its target queue does not exist and could not be created. */
    NO_DIVERT_TARGET;

    /** The description of {@link #NO_DIVERT_TARGET} for clients. */
    public static final String NO_DIVERT_TARGET_REASON =
            "the target queue of a divert does not exist; the broker's log names it";

    /** The description of {@link #MATCHING_LIMIT} for clients. */
    public static final String MATCHING_LIMIT_REASON =
            "message exceeds the matching work limit; reduce its headers or routing keys, or the bindings";

    /** Returns the description of a refusal that a limit has caused, and otherwise null. */
    public @Nullable String limitReason() {
        return this == MATCHING_LIMIT
                ? MATCHING_LIMIT_REASON
                : this == NO_DIVERT_TARGET ? NO_DIVERT_TARGET_REASON : null;
    }

    @Override
    public int queueCount() {
        return 0;
    }

    @Override
    public boolean isUnroutable() {
        return false;
    }
}
