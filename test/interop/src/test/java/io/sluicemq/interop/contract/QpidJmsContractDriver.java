package io.sluicemq.interop.contract;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.interop.contract.ContractSession.Receiver;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Qpid JMS for AMQP 1.0, which confirms persistent messages by default. */
final class QpidJmsContractDriver implements JmsContractDriver {

    @Override
    public Connection open(Settings settings) throws JMSException {
        // PLAIN avoids a SCRAM key derivation per connection.
        String uri = "amqp://127.0.0.1:" + settings.port() + "?amqp.saslMechanisms=PLAIN,ANONYMOUS"
                + "&jms.populateJMSXUserID=true";
        var factory = new JmsConnectionFactory(uri);
        return settings.user().isEmpty()
                ? factory.createConnection()
                : factory.createConnection(settings.user(), settings.password());
    }

    /** The client calls the ExceptionListener only for a consumer that has a MessageListener. */
    @Override
    public void assertDisconnectedAsSlow(ContractConnection connection, Receiver receiver) {
        ContractFixture.eventually(() -> assertThatThrownBy(() -> receiver.poll(1))
                .hasStackTraceContaining("Consuming too slow. [condition = amqp:resource-limit-exceeded]"));
    }
}
