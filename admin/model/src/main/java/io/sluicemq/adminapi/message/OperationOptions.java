package io.sluicemq.adminapi.message;

import org.jspecify.annotations.Nullable;

/** The fields of every request that starts an operation on messages. */
public interface OperationOptions {

    /** Returns the maximum number of messages; null for all. */
    @Nullable
    Long count();

    /** Returns whether to only count the messages. */
    @Nullable
    Boolean preview();

    /** Returns how long the response waits for the end of the operation; null for the maximum. */
    @Nullable
    Integer waitSeconds();
}
