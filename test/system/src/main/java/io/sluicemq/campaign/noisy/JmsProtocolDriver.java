package io.sluicemq.campaign.noisy;

import io.sluicemq.testkit.ShortWait;
import jakarta.jms.BytesMessage;
import jakarta.jms.CompletionListener;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Session;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.message.JmsMessageSupport;

/**
 * AMQP 1.0, Core or OpenWire through its JMS client. Core and OpenWire send as they do by default: a persistent send
 * waits for its confirm, and a transient send has none.
 */
final class JmsProtocolDriver implements ProtocolDriver, CompletionListener {

    /** AMQP 1.0 and OpenWire have no unlimited prefetch; this is the maximum of their clients. */
    private static final int MAX_CREDIT = Short.MAX_VALUE;

    private static final int CLOSE_MILLIS = ShortWait.millis(5_000);

    private final ClientProtocol protocol;
    private final Connection connection;
    private final Session session;
    private final Map<String, MessageProducer> producers = new HashMap<>();
    private final Semaphore completions = new Semaphore(0);
    private volatile Exception failure;
    private int unconfirmed;
    private MessageConsumer consumer;
    private Message last;

    JmsProtocolDriver(ClientProtocol protocol, int port, String virtualHost, SessionMode mode, int prefetch)
            throws JMSException {
        this.protocol = protocol;
        connection = factory(protocol, port, virtualHost, prefetch)
                .createConnection(protocol == ClientProtocol.AMQP10 ? "guest" : virtualHost + ":guest", "guest");
        session = connection.createSession(switch (mode) {
            case AUTO_ACK -> Session.AUTO_ACKNOWLEDGE;
            case CLIENT_ACK -> Session.CLIENT_ACKNOWLEDGE;
            case TRANSACTED -> Session.SESSION_TRANSACTED;
        });
        connection.start();
    }

    static ConnectionFactory factory(ClientProtocol protocol, int port, String virtualHost, int prefetch) {
        String address = "://127.0.0.1:" + port;
        boolean defaultHost = virtualHost.equals(WorkloadRunner.DEFAULT_HOST);
        String prefetchOption = prefetch == DEFAULT_PREFETCH
                ? ""
                : "&jms.prefetchPolicy.all=" + (prefetch == UNLIMITED_PREFETCH ? MAX_CREDIT : prefetch);
        return switch (protocol) {
            // Without receiveLocalOnly, each receive that times out drains the link's credit.
            case AMQP10 -> new JmsConnectionFactory("amqp" + address
                    + "?jms.closeTimeout=5000&amqp.saslMechanisms=PLAIN&jms.receiveLocalOnly=true"
                    + (defaultHost ? "" : "&amqp.vhost=vhost:" + virtualHost) + prefetchOption);
            case OPENWIRE ->
                new org.apache.activemq.ActiveMQConnectionFactory("tcp" + address + "?jms.closeTimeout=5000"
                        + prefetchOption);
            case CORE -> new ActiveMQConnectionFactory("tcp" + address + coreWindowOption(prefetch));
            case AMQP091, STOMP -> throw new IllegalArgumentException(protocol + " has no JMS driver");
        };
    }

    /** Core counts bytes, so each prefetched message is allowed 1 MiB. */
    private static String coreWindowOption(int prefetch) {
        return switch (prefetch) {
            case DEFAULT_PREFETCH -> "";
            case UNLIMITED_PREFETCH -> "?consumerWindowSize=-1";
            default -> "?consumerWindowSize=" + ((prefetch - 1) << 20);
        };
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
        if (session.getTransacted() || protocol != ClientProtocol.AMQP10) {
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
        int id = message.getIntProperty(ID_PROPERTY); // also converts the text of a STOMP header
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
        // No client timeout ends a blocked socket write; it fails when the broker stops.
        CompletableFuture.runAsync(this::closeConnection, Thread.ofPlatform().daemon()::start)
                .completeOnTimeout(null, CLOSE_MILLIS, TimeUnit.MILLISECONDS)
                .join();
    }

    private void closeConnection() {
        try {
            connection.close();
        } catch (JMSException e) {
            failure = e;
        }
    }
}
