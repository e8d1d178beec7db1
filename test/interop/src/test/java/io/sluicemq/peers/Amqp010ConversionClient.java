package io.sluicemq.peers;

import static io.sluicemq.peers.ConversionSample.BYTES;
import static io.sluicemq.peers.ConversionSample.HEADER;
import static io.sluicemq.peers.ConversionSample.ID;
import static io.sluicemq.peers.ConversionSample.REPLY_TOPIC;
import static io.sluicemq.peers.ConversionSample.TIME;
import static io.sluicemq.peers.ConversionSample.expiryTime;
import static io.sluicemq.peers.ConversionSample.field;
import static io.sluicemq.peers.ConversionSample.fields;
import static io.sluicemq.peers.ConversionSample.header;
import static io.sluicemq.peers.ConversionSample.named;
import static io.sluicemq.peers.ConversionSample.timeToLive;

import java.util.Collections;
import java.util.List;
import java.util.UUID;
import org.apache.qpid.client.AMQConnectionURL;
import org.apache.qpid.client.transport.ClientConnectionDelegate;
import org.apache.qpid.transport.Connection;
import org.apache.qpid.transport.ConnectionSettings;
import org.apache.qpid.transport.DeliveryProperties;
import org.apache.qpid.transport.Header;
import org.apache.qpid.transport.MessageAcceptMode;
import org.apache.qpid.transport.MessageAcquireMode;
import org.apache.qpid.transport.MessageCreditUnit;
import org.apache.qpid.transport.MessageDeliveryMode;
import org.apache.qpid.transport.MessageDeliveryPriority;
import org.apache.qpid.transport.MessageProperties;
import org.apache.qpid.transport.MessageTransfer;
import org.apache.qpid.transport.ReplyTo;
import org.apache.qpid.transport.Session;
import org.apache.qpid.transport.SessionException;
import org.apache.qpid.transport.SessionListener;

/** The transport layer of the legacy Qpid client. */
final class Amqp010ConversionClient extends ConversionClient implements SessionListener {

    private final Connection connection = new Connection();
    private final Session session;

    Amqp010ConversionClient(int port, String queue) throws Exception {
        super("AMQP 0-10");
        ConnectionSettings settings = new ConnectionSettings();
        settings.setHost("127.0.0.1");
        settings.setPort(port);
        settings.setVhost("/");
        settings.setSaslMechs("PLAIN");
        connection.setConnectionDelegate(new ClientConnectionDelegate(settings,
                new AMQConnectionURL("amqp://guest:guest@matrix/?brokerlist='tcp://127.0.0.1:" + port + "'")));
        connection.connect(settings);
        session = connection.createSession();
        session.setSessionListener(this);
        session.messageSubscribe(queue, queue, MessageAcceptMode.NONE, MessageAcquireMode.PRE_ACQUIRED, null, 0, null);
        for (MessageCreditUnit unit : MessageCreditUnit.values()) {
            session.messageFlow(queue, unit, Session.UNLIMITED_CREDIT);
        }
        session.sync();
    }

    @Override
    List<List<ConversionSample>> ownSamples() {
        return List.of(fields("correlation-id", "reply-to", "content-type", "content-encoding", "app-id"),
                List.of(field("correlation-id", BYTES).as("binary"), field("reply-to", REPLY_TOPIC).as("topic"),
                        field("message-id", ID), field("user-id", USER), field("delivery-mode", true),
                        field("priority", (short) 7), field("timestamp", TIME), timeToLive("ttl", millis -> millis),
                        expiryTime("expiration"), named(HEADER + "x-jms-type", "sample"),
                        named(HEADER + "JMSXGroupID", "sample"), named(HEADER + "JMSXGroupSeq", 4711)),
                typedHeaders(), nestedHeaders(), List.of(header("char", 'c'), header("uuid", ID)));
    }

    @Override
    void send(String name, Object value, byte[] body) {
        DeliveryProperties delivery = new DeliveryProperties().setRoutingKey(TOPIC);
        MessageProperties out = new MessageProperties();
        switch (name) {
            case "message-id" -> out.setMessageId((UUID) value);
            case "correlation-id" -> out.setCorrelationId(bytes(value));
            case "reply-to" ->
                out.setReplyTo(new ReplyTo(value.equals(REPLY_TOPIC) ? "amq.topic" : "", (String) value));
            case "content-type" -> out.setContentType((String) value);
            case "content-encoding" -> out.setContentEncoding((String) value);
            case "app-id" -> out.setAppId(bytes(value));
            case "user-id" -> out.setUserId(bytes(value));
            case "delivery-mode" -> delivery.setDeliveryMode(MessageDeliveryMode.PERSISTENT);
            case "priority" -> delivery.setPriority(MessageDeliveryPriority.get((Short) value));
            case "timestamp" -> delivery.setTimestamp((Long) value);
            case "ttl" -> delivery.setTtl((Long) value);
            case "expiration" -> delivery.setExpiration((Long) value);
            default -> out.setApplicationHeaders(Collections.singletonMap(withoutPrefix(name), value));
        }
        session.messageTransfer("amq.topic", MessageAcceptMode.NONE, MessageAcquireMode.PRE_ACQUIRED,
                new Header(delivery, out), body);
    }

    @Override
    public void message(Session source, MessageTransfer transfer) {
        DeliveryProperties delivery = transfer.getHeader().getDeliveryProperties();
        MessageProperties in = transfer.getHeader().getMessageProperties();
        inbox.add(new Received(transfer.getBodyBytes()).with("message-id", in.getMessageId())
                .with("correlation-id", textOrBytes(in.getCorrelationId()))
                .with("reply-to", in.hasReplyTo() ? in.getReplyTo().getRoutingKey() : null)
                .with("content-type", in.getContentType()).with("content-encoding", in.getContentEncoding())
                .with("app-id", textOrBytes(in.getAppId())).with("user-id", textOrBytes(in.getUserId()))
                .with("delivery-mode", delivery.getDeliveryMode() == MessageDeliveryMode.PERSISTENT)
                .with("priority", delivery.hasPriority() ? delivery.getPriority().getValue() : null)
                .with("timestamp", delivery.getTimestamp()).with("ttl", delivery.getTtl())
                .with("expiration", delivery.getExpiration()).withAll(HEADER, in.getApplicationHeaders()));
        source.processed(transfer);
    }

    @Override
    public void exception(Session source, SessionException failure) {
        inbox.add(new Received(bytes(failure)));
    }

    @Override
    public void opened(Session source) {}

    @Override
    public void resumed(Session source) {}

    @Override
    public void closed(Session source) {}

    @Override
    void close() {
        connection.close();
    }
}
