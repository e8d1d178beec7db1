package io.sluicemq.interop.contract;

import io.sluicemq.harness.JavaxJmsAdapter;
import io.sluicemq.interop.contract.ContractSession.AckMode;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;

/** A driver for a JMS client. The suite calls only JMS 1.1 methods. */
@FunctionalInterface
interface JmsContractDriver extends ContractDriver {

    /** Returns an unstarted connection. Use {@link JavaxJmsAdapter} for a {@code javax.jms} client. */
    Connection open(Settings settings) throws Exception;

    @Override
    default ContractConnection connect(Settings settings) throws Exception {
        Connection connection = open(settings);
        ContractConnection adapted = new ContractConnection() {
            @Override
            ContractSession session(AckMode mode) throws JMSException {
                return new JmsContractSession(connection, mode);
            }

            @Override
            void disconnect() throws JMSException {
                connection.close();
            }
        };
        try {
            if (connection.getClientID() == null) {
                connection.setClientID(settings.clientId());
            }
            connection.setExceptionListener(adapted::onError);
            connection.start();
        } catch (JMSException e) {
            connection.close();
            throw e;
        }
        return adapted;
    }
}
