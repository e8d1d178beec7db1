package io.sluicemq.crash.cluster;

import javax.jms.BytesMessage;
import javax.jms.Connection;
import javax.jms.JMSException;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Queue;
import javax.jms.Session;
import org.apache.qpid.QpidException;
import org.apache.qpid.client.AMQConnection;
import org.apache.qpid.client.AMQQueue;
import org.apache.qpid.url.URLSyntaxException;

/** Qpid JMS for AMQP 0-x, over AMQP 0-10. It implements {@code javax.jms}, not {@code jakarta.jms}. */
final class Amqp010HistoryClient implements HistoryClient {
    private final Connection connection;
    private final Session transacted;
    private final MessageProducer confirmingProducer;
    private final MessageProducer transactedProducer;
    private final Queue source;
    private MessageConsumer consumer;
    private volatile JMSException failure;

    /** @param synchronous whether each send waits for the broker; otherwise only a commit confirms a message */
    Amqp010HistoryClient(int port, String virtualHost, String queue, boolean synchronous)
            throws JMSException, QpidException, URLSyntaxException {
        synchronized (FailoverJmsLibrary.QPID_VERSION_LOCK) {
            connection = new AMQConnection("amqp://anonymous:none@/" + virtualHost.replace("/", "") + "?"
                    + (synchronous ? "sync_publish='all'&" : "")
                    + "failover='nofailover'&brokerlist='tcp://127.0.0.1:" + port + "?sasl_mechs='ANONYMOUS''");
        }
        try {
            Thread owner = Thread.currentThread();
            connection.setExceptionListener(cause -> {
                failure = cause;
                owner.interrupt(); // a timed receive can wait forever for the dispatcher of a lost connection
            });
            connection.start();
            transacted = connection.createSession(true, Session.SESSION_TRANSACTED);
            source = new AMQQueue(EXCHANGE, queue);
            transactedProducer = transacted.createProducer(source);
            confirmingProducer = connection.createSession(false, Session.AUTO_ACKNOWLEDGE).createProducer(source);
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
        if (failure != null) {
            throw failure;
        }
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
