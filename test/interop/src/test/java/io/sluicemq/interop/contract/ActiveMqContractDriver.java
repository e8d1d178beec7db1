package io.sluicemq.interop.contract;

import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import org.apache.activemq.ActiveMQConnectionFactory;

/** The ActiveMQ Classic clients. */
final class ActiveMqContractDriver {
    private static final ClassLoader VERSION_5 = new ClientClassLoader("activemq5");

    private ActiveMqContractDriver() {}

    /** The default redelivery delay of one second would only slow the suite down. */
    private static String url(ContractDriver.Settings settings) {
        return "tcp://127.0.0.1:" + settings.port() + "?jms.redeliveryPolicy.initialRedeliveryDelay=0"
                + "&jms.redeliveryPolicy.redeliveryDelay=0&jms.alwaysSyncSend=" + settings.confirmed();
    }

    static Connection openJakarta(ContractDriver.Settings settings) throws JMSException {
        return new ActiveMQConnectionFactory(url(settings)).createConnection(settings.user(), settings.password());
    }

    static Connection openJavax(ContractDriver.Settings settings) throws ReflectiveOperationException {
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        thread.setContextClassLoader(VERSION_5); // the client finds its transports there
        try {
            Class<?> type = VERSION_5.loadClass(ActiveMQConnectionFactory.class.getName());
            Object factory = type.getConstructor(String.class, String.class, String.class)
                    .newInstance(settings.user(), settings.password(), url(settings));
            return JavaxJmsAdapter.adapt(type.getMethod("createConnection").invoke(factory));
        } finally {
            thread.setContextClassLoader(previous);
        }
    }
}
