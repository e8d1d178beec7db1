package io.sluicemq.shard.move;

import io.sluicemq.api.shard.ShardRequestException;
import java.util.Objects;
import java.util.concurrent.CompletionException;

/**
 * Why a move must be cancelled.
 *
 * @param temporary whether a shard was unreachable, so that a drain tries again. After any other failure it waits for
 *     the operator, because each attempt copies the backlog.
 */
record MoveFailure(String reason, boolean temporary) {
    static MoveFailure of(String shard, Throwable error) {
        Throwable cause = error instanceof CompletionException && error.getCause() != null ? error.getCause() : error;
        String reason = Objects.requireNonNullElse(cause.getMessage(), cause.toString());
        return cause instanceof ShardRequestException
                ? new MoveFailure(reason, true)
                : new MoveFailure("shard " + shard + ": " + reason, false);
    }
}
