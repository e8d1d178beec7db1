package io.sluicemq.interop.slow;

import java.util.List;

/** A topic subscriber that consumes numbered messages only when the test tells it to. Used by the test thread. */
interface TestTopicSubscriber {

    /** The maximum number of unacknowledged messages. */
    int PREFETCH = 5;

    /** The acknowledgement mode. */
    enum Mode {
        AUTO,
        /** Explicit, cumulative acknowledgement. */
        CLIENT,
        /** Automatic acknowledgement that may be delayed. */
        DUPS_OK,
        /** Acknowledgement by commit. */
        TRANSACTED,
        /** Explicit acknowledgement of each message. */
        INDIVIDUAL
    }

    /** Receives and acknowledges messages. */
    List<Integer> take(int count) throws Exception;

    /** Receives messages but omits the mode's final acknowledge or commit. */
    List<Integer> hold(int count) throws Exception;

    /** Waits for and checks every notification that the client gives for a disconnect. */
    void shouldBeDisconnected() throws Exception;

    /** Checks that the client reported no error and that its subscription works. */
    void shouldBeConnected() throws Exception;

    /** Reconnects and deletes the durable subscription, which must exist. */
    void unsubscribe() throws Exception;

    /** The name of a durable subscription's queue. */
    String queue();

    void close() throws Exception;
}
