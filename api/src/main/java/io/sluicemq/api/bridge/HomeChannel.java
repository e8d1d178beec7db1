package io.sluicemq.api.bridge;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.LoopOwned;

/**
 * The broker's end of the traffic with one shard for consumers of home queues. The link engine transports commands and
 * message copies, each in order, without interpreting them. If it cannot, it must close the connection.
 */
@LoopOwned
public interface HomeChannel {

    /** @throws IllegalArgumentException if the commands are malformed */
    void onCommands(String queue, byte[] commands);

    /**
     * Stores a copy regardless of the queue's limits, and spends one message of the producer's credit.
     *
     * @throws IllegalArgumentException if the copy's path is malformed
     */
    void onCopy(Message copy, Producer producer);

    /** Idempotent. */
    void close();

    /** Sends to the other shard. Called on the session's loop, and not after {@link HomeChannel#close}. */
    interface Transport {

        void send(String queue, byte[] commands);

        /** Sends a message with its path, and then releases one reference to its body. */
        void send(Message copy, long expiresAtMillis);
    }
}
