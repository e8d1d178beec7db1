import javax.jms.Connection;
import javax.jms.DeliveryMode;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Session;
import org.apache.activemq.ActiveMQConnectionFactory;

public class NetworkBridge extends Example {

    public static void main(String[] arguments) {
        run(NetworkBridge::demonstrate);
    }

    private static void demonstrate() throws Exception {
        Session a = connect("a");
        Session b = connect("b");
        MessageConsumer q1 = b.createConsumer(b.createQueue("Q1"));
        MessageConsumer q2 = b.createConsumer(b.createQueue("Q2"));

        step("Send 1,000 non-persistent messages to Q2 on a. Its consumer on b takes none.");
        send(a, "Q2");
        await("Q2 is full on b, and the bridge has no credit for it", () -> get("a", "links").contains("no-credit"));
        show("a", "why to-b");

        step("Send 1,000 to Q1. They cross the same bridge.");
        send(a, "Q1");
        receive(1000, () -> q1.receive(TIMEOUT_MILLIS));
        long waiting = queue("a", "Q2", "messages");
        check(waiting + " messages of Q2 still wait on a", waiting > 0);

        step("Consume Q2 on b. The rest follows.");
        receive(1000, () -> q2.receive(TIMEOUT_MILLIS));
    }

    private static Session connect(String broker) throws Exception {
        String url = "tcp://127.0.0.1:" + port(broker) + "?jms.prefetchPolicy.all=1";
        Connection connection = new ActiveMQConnectionFactory(url).createConnection("guest", "guest");
        connection.start();
        return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    private static void send(Session session, String queue) throws Exception {
        MessageProducer producer = session.createProducer(session.createQueue(queue));
        producer.setDeliveryMode(DeliveryMode.NON_PERSISTENT);
        for (int i = 0; i < 1000; i++) {
            producer.send(session.createTextMessage("x".repeat(1000)));
        }
    }
}
