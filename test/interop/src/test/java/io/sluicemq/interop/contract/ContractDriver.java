package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.contract.ContractSession.Receiver;
import java.util.Map;

/** Adapts a client library to the contract suite. JMS clients implement {@link JmsContractDriver}. */
interface ContractDriver {

    /**
     * The settings of a loopback connection. Other settings keep the client's defaults.
     *
     * @param confirmed whether a send must wait for the broker's outcome, even if the client's default is not to
     */
    record Settings(int port, String user, String password, String clientId, boolean confirmed) {}

    ContractConnection connect(Settings settings) throws Exception;

    /** The features that the client cannot use, each with a sentence for the support table. */
    default Map<ContractFeature, String> unsupported() {
        return Map.of();
    }

    /** Returns false if the protocol carries every property as text. */
    default boolean hasTypedProperties() {
        return true;
    }

    /** Asserts that the application learns why the broker disconnected its consumer. */
    default void assertDisconnectedAsSlow(ContractConnection connection, Receiver receiver) throws Exception {
        assertThat(connection.awaitError()).hasStackTraceContaining("Consuming too slow.");
    }

    /** Returns a part of the error for a consumer on another connection's temporary queue. */
    default String ownershipError(String queue) {
        return queue;
    }
}
