package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeoutException;

/** Reads the workload's queues without removing messages. Runs between workloads. */
final class QueueContentReader {

    private QueueContentReader() {}

    /** Returns each queue's messages in order. A missing queue is reported and redeclared. */
    static Map<String, List<DurabilityChecker.RecoveredMessage>> read(Connection connection, CrashReport findings)
            throws IOException, TimeoutException, InterruptedException {
        Map<String, List<DurabilityChecker.RecoveredMessage>> found = new HashMap<>();
        for (String queue : WorkloadQueues.ALL) {
            try {
                found.put(queue, read(connection, queue, findings));
            } catch (IOException e) {
                if (!(e.getCause() instanceof ShutdownSignalException signal)
                        || !String.valueOf(signal.getReason()).contains("NOT_FOUND")) {
                    throw e;
                }
                findings.fault("queue " + queue + " is missing after a restart");
                found.put(queue, List.of());
            }
        }
        try (Channel channel = connection.createChannel()) {
            WorkloadQueues.declare(channel);
        }
        return found;
    }

    private static List<DurabilityChecker.RecoveredMessage> read(Connection connection, String queue,
            CrashReport findings)
            throws IOException, TimeoutException, InterruptedException {
        Channel channel = connection.createChannel();
        int count = channel.queueDeclarePassive(queue).getMessageCount();
        DeliveryBuffer inbox = new DeliveryBuffer(channel);
        channel.basicConsume(queue, false, inbox);
        List<DurabilityChecker.RecoveredMessage> found = new ArrayList<>(count);
        while (found.size() < count) {
            DeliveryBuffer.Delivery delivery = inbox.next(TestDeadline.MILLIS);
            if (delivery == null) {
                findings.fault(
                        "queue " + queue + " reports " + count + " messages but delivered only " + found.size());
                break;
            }
            found.add(found(delivery));
        }
        // Any surplus deliveries arrive before this response.
        channel.queueDeclarePassive(queue);
        for (DeliveryBuffer.Delivery more = inbox.next(0); more != null; more = inbox.next(0)) {
            found.add(found(more));
        }
        if (found.size() > count) {
            findings.fault("queue " + queue + " reports " + count + " messages but delivered " + found.size());
        }
        // Requeues the messages.
        channel.close();
        return found;
    }

    private static DurabilityChecker.RecoveredMessage found(DeliveryBuffer.Delivery delivery) {
        return new DurabilityChecker.RecoveredMessage(VerifiableBody.read(delivery.body()), delivery.redelivered());
    }
}
