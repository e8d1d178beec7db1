package io.sluicemq.cli.bench;

import java.io.IOException;

/**
 * Adapts a client library to the load generator. The runner thread calls all methods except {@link Sender#send}.
 * Failures on library threads are reported to the {@link FirstFailure} passed to the factory.
 */
public interface LoadClient extends AutoCloseable {

    @FunctionalInterface
    interface Opener {
        LoadClient open(BenchPlan plan, FirstFailure failure) throws BenchFailure;
    }

    /** One producer's channel or session. */
    @FunctionalInterface
    interface Sender {
        /**
         * Publishes a message on the producer thread. May block only on the socket.
         *
         * @param target an index into {@link BenchPlan#targetsOf}
         * @param body reused by the caller as soon as this method returns
         */
        void send(int target, byte[] body) throws IOException;
    }

    /** Creates uniquely named queues for the run. */
    void declare() throws BenchFailure;

    /** Deletes the declared resources. On failure, the exception names those left behind. */
    void delete() throws BenchFailure;

    /**
     * Creates a producer.
     *
     * @param confirms receives confirms, numbered from 1 in send order; null if confirms are disabled
     * @param returned called for each message returned as unroutable
     */
    Sender sender(int producer, ConfirmWindow confirms, Runnable returned) throws BenchFailure;

    /** Starts a consumer. Calls to {@code subscriber} must be serialized. */
    void receive(int consumer, Subscriber subscriber) throws BenchFailure;

    /** Stops treating closed connections and channels as failures. */
    void expectEnd();

    /** Returns the number of {@code connection.blocked} notifications received. */
    long blockedEvents();

    /** Returns the number of currently blocked connections. */
    int blockedNow();

    @Override
    void close();
}
