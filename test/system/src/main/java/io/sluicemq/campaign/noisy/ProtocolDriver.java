package io.sluicemq.campaign.noisy;

/** One client connection with one session. Only {@link #close} may be called concurrently with another method. */
interface ProtocolDriver extends AutoCloseable {

    int DEFAULT_PREFETCH = -1;
    int UNLIMITED_PREFETCH = 0;

    /** The integer message property that identifies a message. */
    String ID_PROPERTY = "id";

    enum SessionMode {
        AUTO_ACK,
        CLIENT_ACK,
        TRANSACTED
    }

    enum Outcome {
        ACKNOWLEDGE,
        REQUEUE,
        REJECT
    }

    record ReceivedMessage(int id, long bodyBytes) {}

    /** Publishes a message, and may return before the confirm. */
    void publish(MessageTemplate template, int id, int bodyBytes) throws Exception;

    /** Commits a transacted session, otherwise waits for all confirms. Throws if the broker refused the work. */
    void sync() throws Exception;

    /** Starts the session's only consumer. */
    void subscribe(String queue) throws Exception;

    /** Returns the next message, or null after the timeout. Throws on a failed connection or a corrupt body. */
    ReceivedMessage receive(long timeoutMillis) throws Exception;

    /** Settles all unsettled messages that {@link #receive} has returned. There must be at least one. */
    void settle(Outcome outcome) throws Exception;

    /** Closes the connection, even if it is blocked, failed or already closed. */
    @Override
    void close();
}
