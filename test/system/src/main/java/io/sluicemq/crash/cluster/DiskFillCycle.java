package io.sluicemq.crash.cluster;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.Delivery;
import com.rabbitmq.client.MessageProperties;
import com.rabbitmq.client.ShutdownSignalException;
import io.sluicemq.crash.CrashLoadClient;
import io.sluicemq.crash.VerifiableBody;
import io.sluicemq.testkit.ClusterHistory;
import io.sluicemq.testkit.ShortWait;
import io.sluicemq.testkit.TestDeadline;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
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

    /** A queue can also reach its share for a moment, until the consensus log is purged. */
    private static final long BLOCKED_MILLIS = ShortWait.millis(5_000);

    /** If the load itself caused the elections, the cycle would otherwise continue until it happened to succeed. */
    private static final int MAX_ELECTIONS = 2;

    private final ClusterProcesses cluster;
    private final ShardProcesses shards;
    private final SoakWorkload workload;

    /** The messages that the consumer has yet to receive, except those whose outcome an election has made unknown. */
    private final BitSet expected = new BitSet();

    private int published;
    private int firstUnconfirmed;
    private boolean filled;

    DiskFillCycle(ClusterProcesses cluster, ShardProcesses shards, SoakWorkload workload) {
        this.cluster = cluster;
        this.shards = shards;
        this.workload = workload;
    }

    /** Returns the size of the backlog in bytes. */
    long run() throws Exception {
        cluster.awaitHealthy();
        leaveFree(cluster.nodes, FREE_BYTES);
        for (int elections = 0; !fillAndDrain(); elections++) {
            ClusterHistory.check(elections < MAX_ELECTIONS, "elections keep interrupting the backlog", published);
        }
        workload.awaitProgress(); // in the space that the consumer has freed
        for (String node : cluster.nodes) {
            cluster.diskFaults().end(node, DiskFaultLibrary.Fault.SMALL);
        }
        return (long) published * BODY_BYTES;
    }

    /**
     * Returns false if an election has closed a connection, after which another call continues. A busy machine causes
     * elections, and so does a leader whose followers regain their space first.
     */
    private boolean fillAndDrain() throws Exception {
        cluster.await("the leader serves clients", () -> shards.get("/api/queues").isArray());
        long term = shards.term();
        String leader = shards.leader();
        Connection producer = CrashLoadClient.connect(cluster.port(leader));
        try (AutoCloseable _ = () -> producer.abort(1_000)) {
            Channel channel = producer.createChannel();
            channel.queueDeclare(QUEUE, true, false, false, null);
            channel.confirmSelect();
            if (!filled) {
                fill(channel);
                // The followers come first, because the leader would hand over to one that still has space.
                exhaust(cluster.nodes.stream().filter(node -> !node.equals(leader)).toList(), leader);
                exhaust(cluster.nodes, leader);
                filled = true;
                Thread.sleep(BLOCKED_MILLIS); // the duration of the fault, in which the other producers meet it
            }
            drain(cluster.port(leader), channel);
            channel.waitForConfirmsOrDie(TestDeadline.MILLIS);
            channel.queueDelete(QUEUE);
            return true;
        } catch (IOException | ShutdownSignalException e) {
            cluster.await("an election explains " + e, () -> shards.term() > term);
            System.out.println("Continuing with the backlog after an election: " + e);
            expected.clear(firstUnconfirmed, published);
            return false;
        }
    }

    private void leaveFree(List<String> nodes, long bytes) throws IOException {
        for (String node : nodes) {
            cluster.diskFaults().setCapacity(node, cluster.data(node),
                    ResourceSample.size(cluster.data(node).toFile()) + bytes);
        }
    }

    /** Acts as another program that takes the space beyond the queue's share, and whatever the nodes free meanwhile. */
    private void exhaust(List<String> nodes, String leader) throws InterruptedException {
        cluster.await("the disks of " + nodes + " are full", () -> {
            leaveFree(nodes, FULL_FREE_BYTES);
            return cluster.status(leader).findValues("low_on_disk").stream().filter(each -> each.asBoolean()).count()
                    >= nodes.size();
        });
    }

    private void fill(Channel channel) throws IOException, InterruptedException {
        do {
            ClusterHistory.check((long) published * BODY_BYTES < FREE_BYTES, "the backlog exceeds the disk", published);
            firstUnconfirmed = published;
            for (int i = 0; i < BATCH; i++) {
                expected.set(published);
                channel.basicPublish("", QUEUE, MessageProperties.PERSISTENT_BASIC,
                        VerifiableBody.of(published++, BODY_BYTES));
            }
        } while (awaitConfirmsUnlessBlocked(channel));
        ClusterHistory.check((long) published * BODY_BYTES > FREE_BYTES / 4, "the producer was blocked early",
                published);
    }

    private boolean awaitConfirmsUnlessBlocked(Channel channel) throws IOException, InterruptedException {
        for (long waited = 0; waited < TestDeadline.MILLIS; waited += BLOCKED_MILLIS) {
            try {
                ClusterHistory.check(channel.waitForConfirms(BLOCKED_MILLIS), "a publish was rejected", published);
                return true;
            } catch (TimeoutException e) {
                if (shards.get("/api/why").findValues("resource_alarm").stream()
                        .anyMatch(alarm -> alarm.path("reason").asString("").contains("disk")
                                && alarm.path("holders").toString().contains("'" + QUEUE + "'"))) {
                    return false;
                }
            }
        }
        throw new AssertionError("the producer of the backlog is not confirmed, but no disk alarm names its queue");
    }

    /** The last messages arrive only after the producer has been unblocked. */
    private void drain(int port, Channel producer) throws IOException, InterruptedException, TimeoutException {
        try (Connection consumer = CrashLoadClient.connect(port)) {
            BlockingQueue<Delivery> deliveries = new LinkedBlockingQueue<>();
            Channel channel = consumer.createChannel();
            channel.basicQos(4 * BATCH);
            channel.basicConsume(QUEUE, false, (_, delivery) -> deliveries.add(delivery), _ -> {});
            for (long previous = -1; !expected.isEmpty();) {
                if (deliveries.isEmpty()) {
                    cluster.await("message " + expected.nextSetBit(0) + " of the backlog of " + published + " arrives",
                            () -> !deliveries.isEmpty() || !channel.isOpen() || !producer.isOpen());
                }
                if (!(deliveries.poll() instanceof Delivery next)) {
                    throw (channel.isOpen() ? producer : channel).getCloseReason();
                }
                long id = VerifiableBody.read(next.getBody());
                ClusterHistory.check(id > previous && id <= expected.nextSetBit(0),
                        "the backlog continues with " + id + " instead of", expected.nextSetBit(0));
                expected.clear((int) id);
                previous = id;
                channel.basicAck(next.getEnvelope().getDeliveryTag(), false);
            }
        }
    }
}
