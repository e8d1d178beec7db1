package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.harness.JavaxJmsAdapter;
import io.sluicemq.interop.contract.ContractSession.Receiver;
import io.sluicemq.interop.qpid.QpidClient;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import java.util.Map;
import org.apache.qpid.AMQException;

/** Qpid JMS for AMQP 0-x, on one protocol version. */
record LegacyQpidContractDriver(String version) implements JmsContractDriver {

    @Override
    public Connection open(Settings settings) throws Exception {
        // PLAIN avoids a SCRAM key derivation per connection.
        String url = "amqp://" + settings.user() + ":" + settings.password() + "@" + settings.clientId() + "/?"
                + (settings.confirmed() ? "sync_publish='all'&" : "")
                + "brokerlist='tcp://127.0.0.1:" + settings.port() + "?sasl_mechs='PLAIN''";
        return JavaxJmsAdapter.adapt(QpidClient.openUrl(url, version));
    }

    @Override
    public Map<ContractFeature, String> unsupported() {
        return Map.of(
                ContractFeature.SEND_WHILE_BLOCKED, "The client holds a connection-wide lock during a blocked send.",
                ContractFeature.TEMPORARY_WITHOUT_PERMISSION,
                "The client declares an ordinary queue, so its users need permissions for `regex:^TempQueue`.");
    }

    @Override
    public void assertDisconnectedAsSlow(ContractConnection connection, Receiver receiver) throws Exception {
        JMSException error = (JMSException) connection.awaitError();
        assertThat(error).hasMessageContaining("Consuming too slow.");
        assertThat(error.getErrorCode()).isEqualTo("506");
        assertThat(error.getLinkedException()).isInstanceOf(AMQException.class);
    }
}
