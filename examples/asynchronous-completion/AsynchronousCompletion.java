import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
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
import org.apache.qpid.transport.MessageTransfer;
import org.apache.qpid.transport.Option;
import org.apache.qpid.transport.RangeSet;
import org.apache.qpid.transport.RangeSetFactory;
import org.apache.qpid.transport.Session;
import org.apache.qpid.transport.SessionException;
import org.apache.qpid.transport.SessionListener;

/** Uses the AMQP 0-10 layer of Qpid's client, in which {@code sync} waits until a session's commands are complete. */
public class AsynchronousCompletion extends Example {

    public static void main(String[] arguments) {
        run(() -> demonstrate(arguments[0]));
    }

    private static void demonstrate(String followers) throws Exception {
        Connection connection = connect();
        Session other = connection.createSession();
        List.of("orders", "work", "old").forEach(queue -> other.queueDeclare(queue, null, null, Option.DURABLE));
        other.queueDeclare("transient", null, null);
        transfer(other, "work", MessageDeliveryMode.PERSISTENT);
        other.sync();
        Inbox transientMessages = Inbox.subscribe(other, "transient");

        Map<String, Session> sessions = new LinkedHashMap<>();
        List.of("message.transfer", "message.accept", "queue.declare", "exchange.bind", "queue.delete")
                .forEach(command -> sessions.put(command, connection.createSession()));
        RangeSet delivered = RangeSetFactory.createRangeSet();
        delivered.add(Inbox.subscribe(sessions.get("message.accept"), "work").next().getId());

        step("Pause both followers, and send five commands that change durable state.");
        signal("STOP", followers);
        transfer(sessions.get("message.transfer"), "orders", MessageDeliveryMode.PERSISTENT);
        sessions.get("message.accept").messageAccept(delivered);
        sessions.get("queue.declare").queueDeclare("new", null, null, Option.DURABLE);
        sessions.get("exchange.bind").exchangeBind("orders", "amq.direct", "key", null);
        sessions.get("queue.delete").queueDelete("old");
        Map<String, Future<?>> completions = new LinkedHashMap<>();
        sessions.forEach((command, session) -> completions.put(command, inBackground(session::sync)));
        Thread.sleep(1000); // a command normally completes within milliseconds

        step("Transient messages still flow on the same connection and the broker's only I/O thread.");
        receive(100, () -> {
            transfer(other, "transient", MessageDeliveryMode.NON_PERSISTENT);
            other.sync();
            return transientMessages.next();
        });
        completions.forEach((command, completion) -> check(command + " is not complete", !completion.isDone()));

        step("Resume the followers.");
        signal("CONT", followers);
        for (var completion : completions.entrySet()) {
            completion.getValue().get();
            System.out.println("ok: " + completion.getKey() + " is complete");
        }
        await("the transferred message is stored once", () -> queue("a", "orders", "messages") == 1);
        await("the accepted message is removed", () -> queue("a", "work", "messages") == 0);
    }

    private static Connection connect() throws Exception {
        ConnectionSettings settings = new ConnectionSettings();
        settings.setHost("127.0.0.1");
        settings.setPort(port("a"));
        settings.setVhost("/");
        settings.setUsername("guest");
        settings.setPassword("guest");
        settings.setSaslMechs("PLAIN");
        Connection connection = new Connection();
        connection.setConnectionDelegate(new ClientConnectionDelegate(
                settings, new AMQConnectionURL("amqp://guest:guest@/?brokerlist='tcp://127.0.0.1'")));
        connection.connect(settings);
        return connection;
    }

    private static void transfer(Session session, String queue, MessageDeliveryMode mode) {
        Header header = new Header(new DeliveryProperties().setRoutingKey(queue).setDeliveryMode(mode), null);
        session.messageTransfer("", MessageAcceptMode.NONE, MessageAcquireMode.PRE_ACQUIRED, header, "hello");
    }

    private static void signal(String name, String processIds) throws Exception {
        String command = "kill -" + name + " " + processIds;
        check(command, new ProcessBuilder("sh", "-c", command).inheritIO().start().waitFor() == 0);
    }

    private record Inbox(BlockingQueue<MessageTransfer> messages) implements SessionListener {

        static Inbox subscribe(Session session, String queue) {
            Inbox inbox = new Inbox(new LinkedBlockingQueue<>());
            session.setSessionListener(inbox);
            session.messageSubscribe(
                    queue, queue, MessageAcceptMode.EXPLICIT, MessageAcquireMode.PRE_ACQUIRED, null, 0, null);
            session.messageFlow(queue, MessageCreditUnit.BYTE, Session.UNLIMITED_CREDIT);
            session.messageFlow(queue, MessageCreditUnit.MESSAGE, 1000);
            session.sync();
            return inbox;
        }

        MessageTransfer next() throws InterruptedException {
            return messages.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        }

        @Override
        public void message(Session session, MessageTransfer transfer) {
            messages.add(transfer);
        }

        @Override
        public void exception(Session session, SessionException failure) {
            failure.printStackTrace();
        }

        @Override
        public void opened(Session session) {}

        @Override
        public void resumed(Session session) {}

        @Override
        public void closed(Session session) {}
    }
}
