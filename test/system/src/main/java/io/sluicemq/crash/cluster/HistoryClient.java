package io.sluicemq.crash.cluster;

/** One connection of a client library, without automatic reconnection. */
interface HistoryClient {
    String EXCHANGE = "amq.direct";
    int RECEIVE_MILLIS = 200;

    /** Connects a client that publishes with the queue's name as the routing key and consumes from the queue. */
    interface Factory {
        HistoryClient connect(int port, String queue) throws Exception;
    }

    record Received(byte[] body, boolean redelivered) {}

    /** Publishes a persistent message in the transaction, or else waits for its confirm. */
    void publish(byte[] body, boolean transactional) throws Exception;

    /** Returns a message that the next commit acknowledges, or null after {@link #RECEIVE_MILLIS}. */
    Received receive() throws Exception;

    void commit() throws Exception;

    void rollback() throws Exception;

    void close() throws Exception;
}
