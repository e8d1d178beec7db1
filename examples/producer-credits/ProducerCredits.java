import java.util.Map;
import java.util.concurrent.Future;
import javax.jms.Connection;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Session;
import org.hornetq.api.core.TransportConfiguration;
import org.hornetq.core.remoting.impl.netty.NettyConnectorFactory;
import org.hornetq.jms.client.HornetQJMSConnectionFactory;

public class ProducerCredits extends Example {

    public static void main(String[] arguments) {
        run(ProducerCredits::demonstrate);
    }

    private static void demonstrate() throws Exception {
        var factory = new HornetQJMSConnectionFactory(false, new TransportConfiguration(
                NettyConnectorFactory.class.getName(), Map.of("host", "127.0.0.1", "port", port("a"))));
        factory.setProducerWindowSize(10); // the guide's producer-window-size
        Connection connection = factory.createConnection("guest", "guest");
        connection.start();

        step("Send 100 messages of 4 KB to exampleQueue, which holds 100,000 bytes.");
        Future<?> sending = inBackground(() -> send(connection, "exampleQueue"));
        await("the producer is blocked", () -> get("a", "flow").contains("\"waiting\":[{"));
        show("a", "why exampleQueue");

        step("Use another queue on the same connection.");
        send(connection, "otherQueue");
        drain(connection, "otherQueue");
        check("the first producer is still blocked", !sending.isDone());

        step("Consume exampleQueue. The producer gets credit again.");
        drain(connection, "exampleQueue");
        sending.get();
        long peak = Long.parseLong(find("\"peak_bytes\":(\\d+)", get("a", "why?subject=exampleQueue")));
        check("the address never exceeded its limit: at most " + peak + " bytes", peak <= 100_000);
        connection.close();
    }

    private static void send(Connection connection, String queue) throws Exception {
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        MessageProducer producer = session.createProducer(session.createQueue(queue));
        for (int i = 0; i < 100; i++) {
            producer.send(session.createTextMessage("x".repeat(2000))); // two bytes per character
        }
    }

    private static void drain(Connection connection, String queue) throws Exception {
        Session session = connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
        MessageConsumer consumer = session.createConsumer(session.createQueue(queue));
        receive(100, () -> consumer.receive(TIMEOUT_MILLIS));
    }
}
