package io.sluicemq.campaign.permissions;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.testkit.TestDeadline;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.qpid.client.AMQConnectionURL;
import org.apache.qpid.client.transport.ClientConnectionDelegate;
import org.apache.qpid.transport.Connection;
import org.apache.qpid.transport.ConnectionSettings;
import org.apache.qpid.transport.DeliveryProperties;
import org.apache.qpid.transport.ExchangeBoundResult;
import org.apache.qpid.transport.Header;
import org.apache.qpid.transport.MessageAcceptMode;
import org.apache.qpid.transport.MessageAcquireMode;
import org.apache.qpid.transport.MessageCreditUnit;
import org.apache.qpid.transport.MessageProperties;
import org.apache.qpid.transport.MessageTransfer;
import org.apache.qpid.transport.Option;
import org.apache.qpid.transport.Session;
import org.apache.qpid.transport.SessionException;
import org.apache.qpid.transport.SessionListener;

/** The command layer of the Qpid client for AMQP 0-10. */
final class Amqp010PermissionClient extends ExchangeModelClient implements SessionListener {

    private final ConcurrentLinkedQueue<MessageTransfer> transfers = new ConcurrentLinkedQueue<>();
    private Connection connection;
    private volatile Session session;
    private volatile SessionException refusal;

    /** Whether the last command was answered without an exception, which ends a session. */
    private boolean usable;

    Amqp010PermissionClient(PermissionRound round, ModelUser user) {
        super("AMQP 0-10", round, user);
    }

    @Override
    void connect() throws Exception {
        if (connection == null) {
            ConnectionSettings settings = new ConnectionSettings();
            settings.setHost(PermissionRound.HOST);
            settings.setPort(round.port());
            settings.setVhost("/");
            settings.setUsername(user.name());
            settings.setPassword(PermissionRound.PASSWORD);
            settings.setSaslMechs("PLAIN");
            connection = new Connection();
            connection.setConnectionDelegate(new ClientConnectionDelegate(settings, new AMQConnectionURL(
                    "amqp://" + user.name() + ":" + PermissionRound.PASSWORD + "@/?brokerlist='tcp://localhost'")));
            connection.connect(settings);
        }
        if (!usable) {
            session = connection.createSession();
            session.setSessionListener(this);
            refusal = null;
        }
        usable = false;
    }

    private void sync() {
        session.sync(TestDeadline.MILLIS);
        if (refusal != null) {
            throw refusal;
        }
        usable = true;
    }

    @Override
    void declareQueue(String name, Map<String, Object> arguments) {
        session.queueDeclare(name, null, arguments, Option.DURABLE);
        sync();
    }

    @Override
    void declareExchange(String name, Map<String, Object> arguments) {
        session.exchangeDeclare(name, "fanout", null, arguments);
        sync();
    }

    @Override
    void bind(String exchange, String queue, String key) {
        session.exchangeBind(queue, exchange, key, null);
        sync();
    }

    @Override
    void delete(String name, boolean exchange) {
        if (exchange) {
            session.exchangeDelete(name);
        } else {
            session.queueDelete(name);
        }
        sync();
    }

    @Override
    void purge(String queue) {
        session.queuePurge(queue);
        sync();
    }

    @Override
    void publish(String exchange, String key, Map<String, Object> headers, String userId, String body) {
        MessageProperties properties = new MessageProperties().setContentType("text/plain");
        properties.setApplicationHeaders(headers);
        if (userId != null) {
            properties.setUserId(userId.getBytes(UTF_8));
        }
        session.messageTransfer(exchange, MessageAcceptMode.NONE, MessageAcquireMode.PRE_ACQUIRED,
                new Header(new DeliveryProperties().setRoutingKey(key), properties), body);
        sync();
    }

    @Override
    void receive(String queue) {
        transfers.clear();
        session.messageSubscribe(queue, "in", MessageAcceptMode.NONE, MessageAcquireMode.PRE_ACQUIRED, null, 0, null);
        session.messageFlow("in", MessageCreditUnit.BYTE, Session.UNLIMITED_CREDIT);
        session.messageFlow("in", MessageCreditUnit.MESSAGE, BATCH);
        session.messageFlush("in");
        session.messageCancel("in");
        sync();
        while (transfers.poll() instanceof MessageTransfer transfer) {
            MessageProperties properties = transfer.getHeader().getMessageProperties();
            byte[] userId = properties == null ? null : properties.getUserId();
            round.received(user, queue, transfer.getBodyString(), userId == null ? null : new String(userId, UTF_8));
        }
    }

    @Override
    void query(String name) {
        ExchangeBoundResult bound = session.exchangeBound(name, name, null, null).get();
        if (!bound.getExchangeNotFound() || !bound.getQueueNotFound() || session.queueQuery(name).get().hasQueue()
                || !session.exchangeQuery(name).get().getNotFound()) {
            found(name);
        }
        sync();
    }

    @Override
    void close() {
        connection.close();
    }

    @Override
    public void message(Session source, MessageTransfer transfer) {
        transfers.add(transfer);
        source.processed(transfer);
    }

    @Override
    public void opened(Session source) {}

    @Override
    public void resumed(Session source) {}

    @Override
    public void exception(Session source, SessionException exception) {
        if (source == session) {
            refusal = exception;
        }
    }

    @Override
    public void closed(Session source) {}
}
