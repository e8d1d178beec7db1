package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.harness.CoreClient;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import java.util.Map;

/** A Core client, which confirms persistent messages by default. */
record CoreContractDriver(CoreClient client) implements JmsContractDriver {
    @Override
    public Connection open(Settings settings) throws Exception {
        return client.connect(settings.port(), settings.user(), settings.password(), Map.of());
    }

    /** No Core packet can carry the reason to the ExceptionListener. */
    @Override
    public void assertDisconnectedAsSlow(ContractConnection connection, ContractSession.Receiver receiver)
            throws Exception {
        assertThat(((JMSException) connection.awaitError()).getErrorCode()).isEqualTo("DISCONNECT");
    }
}
