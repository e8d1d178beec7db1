package io.sluicemq.api.shard;

import org.jspecify.annotations.Nullable;

/** A change needs a shard that is unavailable. The message names it, and says whether the change is committed. */
public final class ShardUnavailableException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public ShardUnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
