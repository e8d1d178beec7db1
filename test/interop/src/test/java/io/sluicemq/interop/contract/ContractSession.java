package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.testkit.TestDeadline;
import java.util.Map;

/** The operations that a JMS session and an AMQP 0-9-1 channel have in common. */
interface ContractSession {

    enum AckMode {
        AUTO,
        DUPS_OK,
        CLIENT,
        TRANSACTED
    }

    /** A consumer. */
    interface Receiver {

        /** Returns the next message, or null after the timeout, which must be positive. */
        ContractMessage poll(long timeoutMillis) throws Exception;

        /** Acknowledges or commits the received messages, if the session's mode leaves that to the application. */
        void settle() throws Exception;

        void close() throws Exception;

        default ContractMessage receive() throws Exception {
            ContractMessage message = poll(TestDeadline.MILLIS);
            assertThat(message).as("the next message").isNotNull();
            return message;
        }

        /** Asserts the texts of the next messages, without settling them. */
        default void expect(String... texts) throws Exception {
            for (String text : texts) {
                assertThat(receive().text()).isEqualTo(text);
            }
        }

        /** Asserts the texts of the next messages and settles each. */
        default void take(String... texts) throws Exception {
            for (String text : texts) {
                expect(text);
                settle();
            }
        }
    }

    void send(ContractDestination destination, ContractMessage message) throws Exception;

    default void send(ContractDestination destination, String... texts) throws Exception {
        for (String text : texts) {
            send(destination, ContractMessage.of(text, Map.of()));
        }
    }

    Receiver consume(ContractDestination destination) throws Exception;

    Receiver subscribeDurably(ContractDestination topic, String name) throws Exception;

    void unsubscribe(String name) throws Exception;

    ContractDestination temporaryQueue() throws Exception;

    void commit() throws Exception;

    /** Rolls back a transacted session or recovers another. Unsettled messages are redelivered. */
    void rollback() throws Exception;

    void close() throws Exception;
}
