package io.sluicemq.crash.cluster;

import jakarta.jms.BytesMessage;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import org.apache.qpid.jms.JmsConnectionFactory;

/** Qpid JMS, over AMQP 1.0. */
final class Amqp10HistoryClient implements HistoryClient {
    private final Connection connection;
    private final Session transacted;
    private final MessageProducer confirmingProducer;
    private final MessageProducer transactedProducer;
    private final Queue source;
    private MessageConsumer consumer;

    Amqp10HistoryClient(int port, String queue) throws JMSException {
        connection = new JmsConnectionFactory("amqp://127.0.0.1:" + port + "?jms.closeTimeout=1000").createConnection();
        try {
            connection.start();
            transacted = connection.createSession(true, Session.SESSION_TRANSACTED);
            source = transacted.createQueue(queue);
            Queue target = transacted.createQueue("/exchanges/" + EXCHANGE + "/" + queue);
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
