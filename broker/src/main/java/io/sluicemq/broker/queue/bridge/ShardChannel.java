package io.sluicemq.broker.queue.bridge;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.Loop;
import org.jspecify.annotations.Nullable;

/** A data connection to another shard, as home queues use it. Its methods may be called on any loop. */
public interface ShardChannel {

    String shard();

    /** Returns a value that is higher for each later connection. */
    long generation();

    /** Returns an ID that no other session of this connection has. */
    long newSession();

    /** @throws IllegalArgumentException if the selector is invalid */
    @Nullable
    MessageFilter compile(String selector);

    void send(Loop here, String queue, HomeCommand.Batch commands);

    /** Takes over one reference to the copy's body. */
    void send(Loop here, Message copy, long expiresAtMillis);
}
