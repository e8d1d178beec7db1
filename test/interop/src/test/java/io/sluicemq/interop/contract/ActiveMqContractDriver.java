package io.sluicemq.interop.contract;

import io.sluicemq.harness.ClientClassLoader;
import io.sluicemq.harness.CoreClient;
import io.sluicemq.harness.JavaxJmsAdapter;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import org.apache.activemq.ActiveMQConnectionFactory;

/** The ActiveMQ Classic client: version 6 if {@code jakarta}, otherwise version 5. */
record ActiveMqContractDriver(boolean jakarta) implements JmsContractDriver {
    private static final class Version5 {
        static final ClassLoader LOADER = new ClientClassLoader("activemq5");
    }

    @Override
    public Connection open(Settings settings) throws Exception {
        return jakarta ? openJakarta(settings) : openJavax(settings);
    }

    /** The client recognizes a temporary queue by its name. OpenWireDestinationTest covers the broker's check. */
    @Override
    public String ownershipError(String queue) {
        return "from another Connection";
    }

    /** The default redelivery delay of one second would only slow the suite down. */
    private static String url(Settings settings) {
        return "tcp://127.0.0.1:" + settings.port() + "?jms.redeliveryPolicy.initialRedeliveryDelay=0"
                + "&jms.redeliveryPolicy.redeliveryDelay=0&jms.alwaysSyncSend=" + settings.confirmed();
    }

    private static Connection openJakarta(Settings settings) throws JMSException {
        return new ActiveMQConnectionFactory(url(settings)).createConnection(settings.user(), settings.password());
    }

    private static Connection openJavax(Settings settings) throws ReflectiveOperationException {
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        thread.setContextClassLoader(Version5.LOADER); // the client finds its transports there
        try {
            Class<?> type = Version5.LOADER.loadClass(ActiveMQConnectionFactory.class.getName());
            Object factory = type.getConstructor(String.class, String.class, String.class)
                    .newInstance(settings.user(), settings.password(), url(settings));
            return JavaxJmsAdapter.adapt(type.getMethod("createConnection").invoke(factory));
        } finally {
            thread.setContextClassLoader(previous);
        }
    }

    /** Returns the XA connection of either JMS API. */
    static Object openXa(boolean javax, Settings settings) throws Exception {
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        ClassLoader loader = javax ? Version5.LOADER : previous;
        thread.setContextClassLoader(loader);
        try {
            Object factory = loader.loadClass("org.apache.activemq.ActiveMQXAConnectionFactory")
                    .getConstructor(String.class)
                    .newInstance(url(settings));
            return CoreClient.call(factory, "createXAConnection", settings.user(), settings.password());
        } finally {
            thread.setContextClassLoader(previous);
        }
    }
}
