package io.sluicemq.benchmark;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** Moves a backlog that exceeds the message memory over 1,000 linked queues at once. */
record ManyBridgedQueuesScenario(BridgedSluiceMq a, BridgedSluiceMq b, BridgeResults results) {

    static final String HEAP = "-Xmx256m";

    private static final int QUEUES = 1_000;
    private static final int MESSAGES_PER_QUEUE = 120;
    private static final int PREFETCH = 100;
    private static final int ACK_BATCH = 10;

    void run(String label) throws Exception {
        List<String> queues = IntStream.range(0, QUEUES).mapToObj(i -> "many." + i).toList();
        b.declare(queues);
        a.declare(queues);
        long start = System.nanoTime();
        a.fill(queues, MESSAGES_PER_QUEUE);
        AtomicInteger received = new AtomicInteger();
        AtomicInteger outOfOrder = new AtomicInteger();
        try (Connection connection = b.connect()) {
            // No consumer acknowledges until all have subscribed, so that all links are active together.
            CompletableFuture<Boolean> subscribed = new CompletableFuture<>();
            try {
                for (String queue : queues) {
                    AtomicInteger expected = new AtomicInteger();
                    Channel channel = connection.createChannel();
                    channel.basicQos(PREFETCH);
                    channel.basicConsume(queue, false, (tag, delivery) -> {
                        subscribed.join();
                        if (ByteBuffer.wrap(delivery.getBody()).getInt() != expected.getAndIncrement()) {
                            outOfOrder.incrementAndGet();
                        }
                        if (expected.get() % ACK_BATCH == 0 && channel.isOpen()) {
                            channel.basicAck(delivery.getEnvelope().getDeliveryTag(), true);
                        }
                        received.incrementAndGet();
                    }, tag -> {});
                }
            } finally {
                subscribed.complete(true);
            }
            BridgeResults.await("all queues are drained", () -> received.get() >= QUEUES * MESSAGES_PER_QUEUE);
            results.row(label, QUEUES, received.get(), BridgeResults.secondsSince(start),
                    a.liveHeapMebibytes() + " : " + b.liveHeapMebibytes());
        }
        results.require(outOfOrder.get() == 0, label + ": each queue delivers its messages once and in order");
        results.require(a.metric("sluicemq_failed_tasks_total") + b.metric("sluicemq_failed_tasks_total") == 0,
                label + ": no internal errors");
    }
}
