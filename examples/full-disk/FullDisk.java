import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

public class FullDisk extends Example {

    private static final int JOB_BYTES = 50_000;
    private static final int RESULT_BYTES = 100;

    public static void main(String[] arguments) {
        run(FullDisk::demonstrate);
    }

    private static void demonstrate() throws Exception {
        step("The workers are away. Send jobs of 50 kB until the queue has used its share of the disk.");
        int jobs = fill("/", "jobs");

        step("Another virtual host takes its share of the rest, and nobody consumes it.");
        fill("archive", "documents");
        show("a", "why jobs");

        step("A worker returns. It acknowledges a job only after the broker has confirmed its result, and every tenth job has a follow-up.");
        Channel worker = open("/", "results");
        BlockingQueue<Delivery> inbox = new LinkedBlockingQueue<>();
        worker.basicQos(10);
        worker.basicConsume("jobs", (tag, job) -> inbox.add(job), tag -> {});
        int total = jobs + jobs / 10;
        receive(total, () -> process(worker, inbox.poll(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)));
        await("the queue of jobs is empty", () -> queue("a", "jobs", "messages") == 0);
        await("every job and follow-up has a result", () -> queue("a", "results", "messages") == total);
    }

    private static Delivery process(Channel worker, Delivery job) throws Exception {
        if (job != null) {
            long number = job.getEnvelope().getDeliveryTag();
            send(worker, "results", RESULT_BYTES);
            if (job.getBody().length == JOB_BYTES && number % 10 == 0) {
                send(worker, "jobs", RESULT_BYTES);
            }
            worker.waitForConfirmsOrDie(TIMEOUT_MILLIS);
            worker.basicAck(number, false);
        }
        return job;
    }

    /** Sends until the broker blocks the producer, which then leaves. Returns the length of the queue. */
    private static int fill(String virtualHost, String queue) throws Exception {
        Channel producer = open(virtualHost, queue);
        do {
            send(producer, queue, JOB_BYTES);
        } while (isConfirmed(producer, virtualHost, queue));
        producer.getConnection().abort(1000);
        int length = (int) open(virtualHost, queue).messageCount(queue);
        check("the producer is blocked after " + length + " messages", length > 0);
        return length;
    }

    /** Waits for a confirm, or for the broker to report that the queue has reached its share. */
    private static boolean isConfirmed(Channel producer, String virtualHost, String queue) throws Exception {
        for (long waited = 0; waited < TIMEOUT_MILLIS; waited += 1000) {
            try {
                return producer.waitForConfirms(1000);
            } catch (TimeoutException e) {
                if (get("a", "queues/" + virtualHost.replace("/", "%2F") + "/" + queue).contains("disk share reached")) {
                    return false;
                }
            }
        }
        throw new AssertionError("FAILED: the broker has neither confirmed a message nor reported a full queue");
    }

    private static void send(Channel channel, String queue, int bytes) throws Exception {
        channel.basicPublish("", queue, MessageProperties.MINIMAL_PERSISTENT_BASIC, new byte[bytes]);
    }

    private static Channel open(String virtualHost, String queue) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setHost("127.0.0.1");
        factory.setPort(port("a"));
        factory.setVirtualHost(virtualHost);
        Channel channel = factory.newConnection().createChannel();
        channel.queueDeclare(queue, true, false, false, null);
        channel.confirmSelect();
        return channel;
    }
}
