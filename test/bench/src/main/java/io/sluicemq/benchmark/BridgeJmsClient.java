package io.sluicemq.benchmark;

import jakarta.jms.BytesMessage;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import jakarta.jms.JMSException;
import jakarta.jms.MessageProducer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.jms.JmsConnectionFactory;

/** A Qpid JMS connection that sends or receives the numbered messages of one queue. */
final class BridgeJmsClient implements AutoCloseable {

    static final int BODY_BYTES = 1024;
    static final int DEFAULT_PREFETCH = 1_000;
    private static final int TRANSACTION_SIZE = 100;

    enum SendMode {
        PERSISTENT,
        NON_PERSISTENT,
        TRANSACTED
    }

    private final String queue;
    private final JMSContext context;
    private final JMSConsumer consumer;

    /** Starts a consumer. */
    BridgeJmsClient(BridgedNode node, String queue, int prefetch) {
        this.queue = queue;
        context = factory(node, "jms.prefetchPolicy.all=" + prefetch).createContext();
        consumer = context.createConsumer(context.createQueue(queue));
    }

    private static JmsConnectionFactory factory(BridgedNode node, String options) {
        return new JmsConnectionFactory("guest", "guest", "amqp://127.0.0.1:" + node.port() + "?" + options);
    }

    static byte[] body(int number) {
        return ByteBuffer.allocate(BODY_BYTES).putInt(number).array();
    }

    /** Sends messages numbered from 0 to each queue in turn. The receiver detects any that fail. */
    static void send(BridgedNode node, SendMode mode, int count, String... queues) throws JMSException {
        String options = "jms.forceAsyncSend=true&jms.sendTimeout=" + BridgeResults.TIMEOUT.toMillis();
        try (var connection = factory(node, options).createConnection()) {
            var session = connection.createSession(mode == SendMode.TRANSACTED, JMSContext.AUTO_ACKNOWLEDGE);
            List<MessageProducer> producers = new ArrayList<>();
            for (String queue : queues) {
                producers.add(session.createProducer(session.createQueue(queue)));
                producers.getLast().setDeliveryMode(
                        mode == SendMode.NON_PERSISTENT ? DeliveryMode.NON_PERSISTENT : DeliveryMode.PERSISTENT);
            }
            for (int i = 0; i < count; i++) {
                for (MessageProducer producer : producers) {
                    BytesMessage message = session.createBytesMessage();
                    message.writeBytes(body(i));
                    producer.send(message);
                }
                if (mode == SendMode.TRANSACTED && (count - 1 - i) % TRANSACTION_SIZE == 0) {
                    session.commit();
                }
            }
        }
    }

    /** Returns the number of the next message, or -1 if none arrives before the {@link System#nanoTime} deadline. */
    int receive(long deadline) throws JMSException {
        long millis = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
        BytesMessage message = millis > 0 ? (BytesMessage) consumer.receive(millis) : null;
        return message == null ? -1 : message.readInt();
    }

    void receiveInOrder(int count) throws JMSException, BenchmarkTargetException {
        long deadline = System.nanoTime() + BridgeResults.TIMEOUT.toNanos();
        for (int expected = 0; expected < count; expected++) {
            int number = receive(deadline);
            if (number != expected) {
                throw new BenchmarkTargetException(
                        queue + ": expected message " + expected + " but received " + (number < 0 ? "none" : number));
            }
        }
    }

    @Override
    public void close() {
        context.close();
    }
}
