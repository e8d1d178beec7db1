package io.sluicemq.crash.cluster;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.crash.VerifiableBody;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Fills the disks of a cluster with a queue that has no consumer, and then drains that queue. */
final class DiskFillCycle {
    private static final String QUEUE = "backlog";
    private static final int BODY_BYTES = 100_000;
    private static final int BATCH = 50;

    /** The backlog must exceed the variation of the consensus log and of the spare segments. */
    private static final long FREE_BYTES = 1536L << 20;

    /** Less than a node keeps free, so that every producer of persistent messages is blocked. */
    private static final long FULL_FREE_BYTES = 300L << 20;

    /** A producer that is blocked only until its messages are paged out resumes sooner. */
    private static final long BLOCKED_MILLIS = ShortWait.millis(5_000);

    private final ClusterProcesses cluster;
    private final SoakWorkload workload;
    private volatile boolean blocked;
    private int published;

    DiskFillCycle(ClusterProcesses cluster, SoakWorkload workload) {
        this.cluster = cluster;
        this.workload = workload;
    }

    /** Returns the size of the backlog in bytes. */
    long run() throws Exception {
        int port = cluster.port(cluster.awaitHealthy());
        leaveFree(FREE_BYTES);
        Connection producer = CrashLoadClient.connect(port);
        try (AutoCloseable _ = () -> producer.abort(1_000)) {
            producer.addBlockedListener(_ -> blocked = true, () -> blocked = false);
            Channel channel = producer.createChannel();
            channel.queueDeclare(QUEUE, true, false, false, null);
            channel.confirmSelect();
            fill(channel);
            leaveFree(FULL_FREE_BYTES); // the queue has stopped at its share, and another program takes the rest
            cluster.await("the disks are full", () -> cluster.status(cluster.nodes.getFirst())
                    .findValues("low_on_disk").stream().anyMatch(each -> each.asBoolean()));
            drain(port);
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
        }
        workload.awaitProgress(); // in the space that the consumer has freed
        for (String node : cluster.nodes) {
            cluster.diskFaults().end(node, DiskFaultLibrary.Fault.SMALL);
        }
        return (long) published * BODY_BYTES;
    }

    private void leaveFree(long bytes) throws IOException {
        for (String node : cluster.nodes) {
            cluster.diskFaults().setCapacity(node, cluster.data(node),
                    ResourceSample.size(cluster.data(node).toFile()) + bytes);
        }
    }

    private void fill(Channel channel) throws IOException, InterruptedException {
        do {
            ClusterHistory.check((long) published * BODY_BYTES < FREE_BYTES, "the backlog exceeds the disk", published);
            for (int i = 0; i < BATCH; i++) {
                channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC,
                        VerifiableBody.of(published++, BODY_BYTES));
            }
        } while (awaitConfirmsUnlessBlocked(channel));
        ClusterHistory.check((long) published * BODY_BYTES > FREE_BYTES / 4, "the producer was blocked early",
                published);
    }

    private boolean awaitConfirmsUnlessBlocked(Channel channel) throws InterruptedException {
        for (long waited = 0; waited < TestDeadline.MILLIS; waited += BLOCKED_MILLIS) {
            try {
                ClusterHistory.check(channel.waitForConfirms(BLOCKED_MILLIS), "a publish was rejected", published);
                return true;
            } catch (TimeoutException e) {
                if (blocked) {
                    return false;
                }
            }
        }
        throw new AssertionError("the producer of the backlog is neither confirmed nor blocked");
    }

    /** The last messages arrive only after the producer has been unblocked. */
    private void drain(int port) throws IOException, InterruptedException, TimeoutException {
        try (Connection consumer = CrashLoadClient.connect(port)) {
            BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
            Channel channel = consumer.createChannel();
            channel.basicQos(4 * BATCH);
            channel.basicConsume(QUEUE, false, (_, delivery) -> deliveries.add(delivery), _ -> {});
            for (int id = 0; id < published; id++) {
                Delivery next = deliveries.poll(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);
                ClusterHistory.check(next != null && VerifiableBody.read(next.getBody()) == id,
                        "the backlog of " + published + " lacks a message", id);
                channel.basicAck(next.getEnvelope().getDeliveryTag(), false);
            }
        }
    }
}
