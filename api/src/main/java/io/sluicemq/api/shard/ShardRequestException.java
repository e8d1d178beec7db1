package io.sluicemq.api.shard;

/** A request to another shard has failed. The message names the shard and the reason, and may be shown to a user. */
public final class ShardRequestException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public ShardRequestException(String message) {
        super(message, null, false, false);
    }
}
