package io.sluicemq.campaign.noisy;

import jakarta.jms.BytesMessage;
import jakarta.jms.CompletionListener;
import jakarta.jms.Connection;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Semaphore;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.message.JmsMessageSupport;

/** AMQP 1.0 through Qpid JMS. */
final class Amqp10Driver implements ProtocolDriver, CompletionListener {

    /** AMQP 1.0 has no unlimited credit; this is the maximum of Qpid JMS. */
    private static final int MAX_CREDIT = Short.MAX_VALUE;

    private final Connection connection;
    private final Session session;
    private final Map<String, MessageProducer> producers = new HashMap<>();
    private final Semaphore completions = new Semaphore(0);
    private volatile Exception failure;
    private int unconfirmed;
    private MessageConsumer consumer;
    private Message last;

    Amqp10Driver(int port, String virtualHost, SessionMode mode, int prefetch) throws JMSException {
        String uri = "amqp://127.0.0.1:" + port + "?jms.closeTimeout=5000&amqp.saslMechanisms=PLAIN";
        if (!virtualHost.equals(SmallHeapBroker.DEFAULT_HOST)) {
            uri += "&amqp.vhost=vhost:" + virtualHost;
        }
        if (prefetch != DEFAULT_PREFETCH) {
            uri += "&jms.prefetchPolicy.all=" + (prefetch == UNLIMITED_PREFETCH ? MAX_CREDIT : prefetch);
        }
        // Otherwise, each receive that times out drains the link's credit.
        uri += "&jms.receiveLocalOnly=true";
        connection = new JmsConnectionFactory(uri).createConnection("guest", "guest");
        session = connection.createSession(switch (mode) {
            case AUTO_ACK -> Session.AUTO_ACKNOWLEDGE;
            case CLIENT_ACK -> Session.CLIENT_ACKNOWLEDGE;
            case TRANSACTED -> Session.SESSION_TRANSACTED;
        });
        connection.start();
    }

    MessageProducer producer(MessageTemplate template) throws JMSException {
        String name = template.destination();
        if (!producers.containsKey(name)) {
            producers.put(name,
                    session.createProducer(template.topic() ? session.createTopic(name) : session.createQueue(name)));
        }
        return producers.get(name);
    }

    @Override
    public void publish(MessageTemplate template, int id, int bodyBytes) throws JMSException {
        BytesMessage message = session.createBytesMessage();
        message.writeBytes(BodyPattern.BYTES, BodyPattern.offset(id), bodyBytes);
        message.setIntProperty(ID_PROPERTY, id);
        for (Map.Entry<String, Object> header : template.headers().entrySet()) {
            message.setObjectProperty(header.getKey(), header.getValue());
        }
        MessageProducer producer = producer(template);
        producer.setDeliveryMode(template.persistent() ? DeliveryMode.PERSISTENT : DeliveryMode.NON_PERSISTENT);
        if (session.getTransacted()) {
            producer.send(message);
        } else {
            producer.send(message, this);
            unconfirmed++;
        }
    }

    @Override
    public void onCompletion(Message message) {
        completions.release();
    }

    @Override
    public void onException(Message message, Exception exception) {
        failure = exception;
        completions.release();
    }

    @Override
    public void sync() throws Exception {
        if (session.getTransacted()) {
            session.commit();
        }
        completions.acquire(unconfirmed);
        unconfirmed = 0;
        if (failure != null) {
            throw failure;
        }
    }

    @Override
    public void subscribe(String queue) throws JMSException {
        subscribe(queue, null);
    }

    void subscribe(String queue, String selector) throws JMSException {
        consumer = session.createConsumer(session.createQueue(queue), selector);
    }

    @Override
    public ReceivedMessage receive(long timeoutMillis) throws JMSException {
        Message message = consumer.receive(timeoutMillis);
        if (message == null) {
            return null;
        }
        last = message;
        return verify((BytesMessage) message);
    }

    /** Throws if the body is corrupt. */
    static ReceivedMessage verify(BytesMessage message) throws JMSException {
        int id = message.getIntProperty(ID_PROPERTY);
        int size = (int) message.getBodyLength();
        byte[] chunk = new byte[Math.min(size, 8192)];
        for (int position = 0; position < size; position += chunk.length) {
            BodyPattern.verify(id, position, chunk, message.readBytes(chunk));
        }
        return new ReceivedMessage(id, size);
    }

    @Override
    public void settle(Outcome outcome) throws JMSException {
        if (outcome != Outcome.ACKNOWLEDGE) {
            last.setIntProperty(JmsMessageSupport.JMS_AMQP_ACK_TYPE,
                    outcome == Outcome.REQUEUE ? JmsMessageSupport.RELEASED : JmsMessageSupport.REJECTED);
        }
        last.acknowledge();
    }

    @Override
    public void close() {
        try {
            connection.close();
        } catch (JMSException e) {
            failure = e;
        }
    }
}
