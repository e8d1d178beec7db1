package io.sluicemq.hostile.large;

import java.io.IOException;
import java.util.function.LongConsumer;

/**
 * A connection that sends and receives small and large messages on separate channels or sessions. Open them before
 * sending. One thread may then send small messages while another handles large ones; a third thread reads.
 */
sealed interface MixedSizeClient extends AutoCloseable permits Amqp10MixedSizeClient, Amqp091MixedSizeClient {

    /** Opens the small-message channel. The listener receives the number carried by each message. */
    void openSmall(LongConsumer arrived) throws IOException;

    void openLarge() throws IOException;

    /** Starts the reader thread. Call after opening the channels. */
    void begin();

    /** Sends a small transient message that carries {@code number}, waiting for credit if necessary. */
    void sendSmall(long number) throws IOException, InterruptedException;

    /** Sends a large message and waits for its confirm. */
    void sendLarge(int bytes, boolean durable) throws IOException, InterruptedException;

    /** Receives a large message and acknowledges it. */
    void receiveLarge(int bytes) throws IOException, InterruptedException;

    @Override
    void close() throws IOException;

    enum Protocol {
        AMQP_1_0("AMQP 1.0"),
        AMQP_0_9_1("AMQP 0-9-1");

        private final String label;

        Protocol(String label) {
            this.label = label;
        }

        MixedSizeClient open(int port) throws IOException {
            return switch (this) {
                case AMQP_1_0 -> new Amqp10MixedSizeClient(port);
                case AMQP_0_9_1 -> new Amqp091MixedSizeClient(port);
            };
        }

        @Override
        public String toString() {
            return label;
        }
    }
}
