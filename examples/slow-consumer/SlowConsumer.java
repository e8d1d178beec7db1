import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.jms.Connection;
import javax.jms.JMSException;
import javax.jms.MessageConsumer;
import javax.jms.MessageProducer;
import javax.jms.Session;
import javax.jms.Topic;
import org.apache.qpid.client.AMQConnectionFactory;

public class SlowConsumer extends Example {

    public static void main(String[] arguments) {
        run(SlowConsumer::demonstrate);
    }

    private static void demonstrate() throws Exception {
        Session session = connect("fast").createSession(false, Session.AUTO_ACKNOWLEDGE);
        Topic topic = session.createTopic("BURL:topic://amq.topic/stocks.us.ibm/");
        MessageProducer producer = session.createProducer(topic);
        MessageConsumer fast = session.createConsumer(topic);
        Callable<?> roundTrip = () -> {
            producer.send(session.createTextMessage("IBM 250.00"));
            return fast.receive(TIMEOUT_MILLIS);
        };

        Connection slow = connect("slow");
        CompletableFuture<JMSException> disconnected = new CompletableFuture<>();
        slow.setExceptionListener(disconnected::complete);
        slow.createSession(true, Session.SESSION_TRANSACTED).createDurableSubscriber(topic, "portfolio");
        await("the durable subscription exists", () -> get("a", "queues").contains("portfolio"));

        step("Publish 100 prices. One subscriber keeps up, and the durable one takes none.");
        receive(100, roundTrip);
        show("a", "get queues");

        step("Wait up to 10 seconds until the broker detects the backlog of more than 50 messages.");
        JMSException error = disconnected.get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        check("the ExceptionListener receives error " + error.getErrorCode(), "506".equals(error.getErrorCode()));
        check("its text has 'Consuming too slow.'", error.getMessage().contains("Consuming too slow."));
        await("the durable subscription is deleted", () -> !get("a", "queues").contains("portfolio"));

        step("The producer and the other subscriber continue.");
        receive(100, roundTrip);
    }

    private static Connection connect(String clientId) throws Exception {
        String url = "amqp://guest:guest@%s/?brokerlist='tcp://127.0.0.1:%d'&maxprefetch='10'&sync_ack='true'";
        Connection connection = new AMQConnectionFactory(url.formatted(clientId, port("a"))).createConnection();
        connection.start();
        return connection;
    }
}
