package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeoutException;

/**
 * Consumes in transactions, usually publishing one message to another queue per ack. Some transactions are rolled back,
 * which leaves their deliveries unacknowledged, or aborted by closing the channel.
 */
final class TransactedMover implements CrashLoadClient {

    private static final long WAIT_MILLIS = 20;

    private final int producer;
    private final String from;
    private final int backlogLimit;
    private final DurabilityChecker ledger;
    private final CrashReport findings;
    private long sequence;

    TransactedMover(int producer, String from, int backlogLimit, DurabilityChecker ledger, CrashReport findings) {
        this.producer = producer;
        this.from = from;
        this.backlogLimit = backlogLimit;
        this.ledger = ledger;
        this.findings = findings;
    }

    @Override
    public void run(Connection connection, Random random) throws IOException, TimeoutException, InterruptedException {
        while (true) {
            Channel channel = connection.createChannel();
            channel.txSelect();
            channel.basicQos(30);
            DeliveryBuffer inbox = new DeliveryBuffer(channel);
            channel.basicConsume(from, false, inbox);
            move(channel, inbox, random);
            channel.close();
            findings.count("transactions aborted by closing their channel");
        }
    }

    private void move(Channel channel, DeliveryBuffer inbox, Random random) throws IOException, InterruptedException {
        List<Long> tags = new ArrayList<>();
        List<TrackedQueueMessage> copies = new ArrayList<>();
        long pauseNanos = CrashLoadClient.anyPause(random);
        while (true) {
            int wanted = 1 + random.nextInt(10);
            while (copies.size() < wanted) {
                DeliveryBuffer.Delivery delivery = inbox.next(WAIT_MILLIS);
                if (delivery == null) {
                    CrashLoadClient.pause(channel, 0);
                    continue;
                }
                CrashLoadClient.pause(channel, pauseNanos);
                TrackedQueueMessage copy = ledger.deliver(from, delivery.body(), delivery.redelivered());
                findings.count("delivered");
                if (copy != null) {
                    tags.add(delivery.tag());
                    copies.add(copy);
                }
            }
            TrackedTransaction transaction = new TrackedTransaction();
            acknowledge(channel, transaction, tags, copies, random.nextBoolean());
            if (random.nextInt(4) != 0) {
                publish(channel, transaction, copies.size(), random);
            }
            int choice = random.nextInt(12);
            if (choice == 0) {
                ledger.rollingBack(transaction, copies);
                return;
            }
            if (choice == 1) {
                ledger.rollingBack(transaction, copies);
                channel.txRollback();
                findings.count("transactions rolled back");
                continue;
            }
            ledger.committing(transaction);
            channel.txCommit();
            ledger.committed(transaction);
            findings.count("transactions committed");
            tags.clear();
            copies.clear();
        }
    }

    private void acknowledge(Channel channel, TrackedTransaction transaction, List<Long> tags,
            List<TrackedQueueMessage> copies,
            boolean multiple) throws IOException {
        ledger.settle(copies, new TrackedAckBatch(transaction));
        if (multiple) {
            channel.basicAck(tags.getLast(), true);
        } else {
            for (long tag : tags) {
                channel.basicAck(tag, false);
            }
        }
        findings.count("acked in transactions", tags.size());
    }

    private void publish(Channel channel, TrackedTransaction transaction, int messages, Random random)
            throws IOException {
        for (int i = 0; i < messages; i++) {
            String queue = WorkloadQueues.any(WorkloadQueues.MOVED, random);
            if (ledger.backlog(queue) <= backlogLimit) {
                long id = VerifiableBody.id(producer, ++sequence);
                ledger.publish(id, true, List.of(queue), transaction);
                channel.basicPublish("", queue, ConfirmingProducer.properties(true),
                        VerifiableBody.of(id, WorkloadQueues.anySize(random)));
            }
        }
    }
}
