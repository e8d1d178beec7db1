import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import java.util.HashSet;
import java.util.Set;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;

public class TwoWayFederation extends Example {

    private static final Set<String> JOBS = new HashSet<>();

    public static void main(String[] arguments) {
        run(TwoWayFederation::demonstrate);
    }

    private static void demonstrate() throws Exception {
        try (JMSContext a = connect("a"); JMSContext b = connect("b")) {
            step("Send 500 jobs to a. A slow consumer on each broker takes 10.");
            for (int i = 0; i < 500; i++) {
                a.createProducer().send(a.createQueue("work"), "job " + i);
            }
            JMSConsumer onA = a.createConsumer(a.createQueue("work"));
            JMSConsumer onB = b.createConsumer(b.createQueue("work"));
            take(10, onA);
            take(10, onB);
            show("b", "get links");
            long backlog = queue("a", "work", "messages");
            check("the backlog stays on a: " + backlog + " jobs", backlog > 400);

            step("The consumer on b speeds up, and the jobs follow its demand.");
            take(300, onB);
            check("no job has moved back to a", queue("a", "work", "publish") == 500);

            step("The consumer on b leaves, and 20 jobs are sent to b. The consumer on a gets all that remain.");
            onB.close();
            for (int i = 500; i < 520; i++) {
                b.createProducer().send(b.createQueue("work"), "job " + i);
            }
            take(200, onA);
            check("each of the 520 jobs was consumed once", JOBS.size() == 520);
        }
    }

    private static JMSContext connect(String broker) throws Exception {
        return new ActiveMQConnectionFactory("tcp://127.0.0.1:" + port(broker)).createContext("guest", "guest");
    }

    private static void take(int count, JMSConsumer consumer) throws Exception {
        receive(count, () -> {
            String job = consumer.receiveBody(String.class, TIMEOUT_MILLIS);
            JOBS.add(job);
            return job;
        });
    }
}
