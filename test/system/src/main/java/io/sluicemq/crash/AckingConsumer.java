package io.sluicemq.crash;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeoutException;

/**
 * Consumes a queue with single and multiple acks, occasional requeues and rejects, and channel closes with
 * unacknowledged messages. A periodic synchronous request proves that the broker has read the acks.
 */
final class AckingConsumer implements CrashLoadClient {

    private static final long WAIT_MILLIS = 20;

    private record UnackedDelivery(long tag, TrackedQueueMessage copy) {}

    private final String queue;
    private final DurabilityChecker ledger;
    private final CrashReport findings;

    AckingConsumer(String queue, DurabilityChecker ledger, CrashReport findings) {
        this.queue = queue;
        this.ledger = ledger;
        this.findings = findings;
    }

    @Override
    public void run(Connection connection, Random random) throws IOException, TimeoutException, InterruptedException {
        while (true) {
            Channel channel = connection.createChannel();
            channel.basicQos(1 + random.nextInt(100));
            DeliveryBuffer inbox = new DeliveryBuffer(channel);
            channel.basicConsume(queue, false, inbox);
            consume(channel, inbox, random);
            channel.close();
            findings.count("channels closed with messages unacked");
        }
    }

    private void consume(Channel channel, DeliveryBuffer inbox, Random random)
            throws IOException, InterruptedException {
        Deque<UnackedDelivery> unacked = new ArrayDeque<>();
        TrackedAckBatch settlement = new TrackedAckBatch(null);
        int unread = 0;
        long pauseNanos = CrashLoadClient.anyPause(random);
        do {
            DeliveryBuffer.Delivery delivery = inbox.next(WAIT_MILLIS);
            if (delivery == null) {
                CrashLoadClient.pause(channel, 0);
                settleAll(channel, unacked, settlement);
                unread += 1;
            } else {
                CrashLoadClient.pause(channel, pauseNanos);
                TrackedQueueMessage copy = ledger.deliver(queue, delivery.body(), delivery.redelivered());
                findings.count("delivered");
                if (copy != null) {
                    unacked.addLast(new UnackedDelivery(delivery.tag(), copy));
                }
                unread += settle(channel, unacked, settlement, random);
            }
            if (unread > 50 || unread > 0 && delivery == null) {
                channel.queueDeclarePassive(queue);
                ledger.read(settlement);
                settlement = new TrackedAckBatch(null);
                unread = 0;
            }
        } while (random.nextInt(2_000) != 0);
    }

    private void settleAll(Channel channel, Deque<UnackedDelivery> unacked, TrackedAckBatch settlement)
            throws IOException {
        if (!unacked.isEmpty()) {
            ledger.settle(unacked.stream().map(UnackedDelivery::copy).toList(), settlement);
            channel.basicAck(unacked.getLast().tag(), true);
            findings.count("acked", unacked.size());
            unacked.clear();
        }
    }

    /** Returns how many messages it has settled. */
    private int settle(Channel channel, Deque<UnackedDelivery> unacked, TrackedAckBatch settlement, Random random)
            throws IOException {
        if (unacked.isEmpty()) {
            return 0;
        }
        int choice = random.nextInt(100);
        if (choice < 50) {
            UnackedDelivery held = random.nextBoolean() ? unacked.pollFirst() : unacked.pollLast();
            ledger.settle(List.of(held.copy()), settlement);
            channel.basicAck(held.tag(), false);
            findings.count("acked");
            return 1;
        }
        if (choice < 70) {
            int several = 1 + random.nextInt(unacked.size());
            List<TrackedQueueMessage> copies = new ArrayList<>();
            long tag = 0;
            for (int i = 0; i < several; i++) {
                UnackedDelivery held = unacked.pollFirst();
                copies.add(held.copy());
                tag = held.tag();
            }
            ledger.settle(copies, settlement);
            channel.basicAck(tag, true);
            findings.count("acked", several);
            return several;
        }
        if (choice < 73) {
            UnackedDelivery held = unacked.pollFirst();
            ledger.settle(List.of(held.copy()), settlement);
            channel.basicReject(held.tag(), false);
            findings.count("discarded");
            return 1;
        }
        if (choice < 76) {
            channel.basicNack(unacked.pollLast().tag(), false, true);
            findings.count("requeued");
        }
        return 0;
    }
}
