package io.sluicemq.benchmark;

import java.io.IOException;

/** One of two linked broker processes. */
interface BridgedNode extends AutoCloseable {

    int port();

    /** Returns the ready and unacknowledged messages of a queue. */
    long messages(String queue) throws Exception;

    /** Returns a counter that, while no client publishes, grows by one for each message that arrives over a link. */
    long arrivals(String queue) throws Exception;

    void setPaused(String queue, boolean paused) throws Exception;

    /** Publishes persistent 1 KiB messages with the protocol that the product's bridge forwards unconverted. */
    void fill(String queue, int count) throws Exception;

    @Override
    void close() throws IOException;
}
