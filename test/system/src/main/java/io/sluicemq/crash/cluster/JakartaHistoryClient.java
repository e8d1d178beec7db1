package io.sluicemq.crash.cluster;

import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.Topic;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Qpid JMS, or the Artemis or ActiveMQ client. */
final class JakartaHistoryClient implements HistoryClient {
    private final Connection connection;
    private final Session transacted;
    private final MessageProducer confirmingProducer;
    private final MessageProducer transactedProducer;
    private final Queue source;
    private MessageConsumer consumer;

    static HistoryClient amqp10(int port, String virtualHost, String queue) throws JMSException {
        return new JakartaHistoryClient(
                new JmsConnectionFactory(
                        "amqp://127.0.0.1:" + port + "?jms.closeTimeout=1000&amqp.vhost=vhost:" + virtualHost),
                null, queue);
    }

    /** If a node closes a new connection, the client waits for the topology until its timeout, by default for 30 s. */
    static HistoryClient core(int port, String virtualHost, String queue)
            throws JMSException, ReflectiveOperationException {
        return load("org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory",
                "tcp://127.0.0.1:" + port + "?callTimeout=10000", virtualHost, queue);
    }

    static HistoryClient openWire(int port, String virtualHost, String queue)
            throws JMSException, ReflectiveOperationException {
        return load("org.apache.activemq.ActiveMQConnectionFactory", "tcp://127.0.0.1:" + port, virtualHost, queue);
    }

    private static HistoryClient load(String factoryClass, String url, String virtualHost, String queue)
            throws JMSException, ReflectiveOperationException {
        Object factory = Class.forName(factoryClass).getConstructor(String.class).newInstance(url);
        return new JakartaHistoryClient((ConnectionFactory) factory, HistoryClient.anonymousUser(virtualHost), queue);
    }

    private JakartaHistoryClient(ConnectionFactory factory, String user, String queue) throws JMSException {
        connection = factory.createConnection(user, null);
        try {
            connection.start();
            transacted = connection.createSession(true, Session.SESSION_TRANSACTED);
            source = transacted.createQueue(queue);
            Topic target = transacted.createTopic(queue);
            transactedProducer = transacted.createProducer(target);
            confirmingProducer = connection.createSession(false, Session.AUTO_ACKNOWLEDGE).createProducer(target);
        } catch (JMSException e) {
            connection.close();
            throw e;
        }
    }

    @Override
    public void publish(byte[] body, boolean transactional) throws JMSException {
        BytesMessage message = transacted.createBytesMessage();
        message.writeBytes(body);
        (transactional ? transactedProducer : confirmingProducer).send(message);
    }

    @Override
    public Received receive() throws JMSException {
        if (consumer == null) {
            consumer = transacted.createConsumer(source);
        }
        var message = (BytesMessage) consumer.receive(RECEIVE_MILLIS);
        if (message == null) {
            return null;
        }
        byte[] body = new byte[(int) message.getBodyLength()];
        message.readBytes(body);
        return new Received(body, message.getJMSRedelivered());
    }

    @Override
    public void commit() throws JMSException {
        transacted.commit();
    }

    @Override
    public void rollback() throws JMSException {
        transacted.rollback();
    }

    @Override
    public void close() throws JMSException {
        connection.close();
    }
}
