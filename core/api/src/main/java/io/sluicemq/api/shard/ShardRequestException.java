package io.sluicemq.api.shard;

import java.util.Objects;
import java.util.concurrent.CompletionException;

/** A request to another shard has failed. The message names the shard and the reason, and may be shown to a user. */
public final class ShardRequestException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public ShardRequestException(String message) {
        super(message, null, false, false);
    }

    /** Returns the message of the error with which a future has failed. */
    public static String reasonOf(Throwable error) {
        Throwable cause = error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
        return Objects.requireNonNullElse(cause.getMessage(), cause.toString());
    }
}
