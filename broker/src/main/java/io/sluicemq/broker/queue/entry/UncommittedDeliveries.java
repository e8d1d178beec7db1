package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Tells queues approximately how many deliveries of each consumer a large transaction has acknowledged. A queue cannot
 * otherwise distinguish them from prefetched ones; see {@link QueueConsumer#accumulatesUnsettled}.
 */
@LoopOwned
public final class UncommittedDeliveries {

    /** The number of deliveries for each report, and of those that a transaction does not count at first. */
    private static final int STEP = 64;

    private record Source(QueueEntryOwner queue, QueueConsumer consumer) {}

    private final Loop loop;
    private final Map<Source, Integer> counts = new LinkedHashMap<>(0);

    private int total;
    private boolean reportDue;

    public UncommittedDeliveries(Loop loop) {
        this.loop = loop;
    }

    public void add(Delivery delivery) {
        if (++total > STEP && delivery.origin() instanceof QueueEntry entry
                && entry.consumer instanceof QueueConsumer consumer && !consumer.hasEnded()) {
            Source source = new Source(entry.queue, consumer);
            int count = counts.merge(source, 1, Integer::sum);
            if (count % STEP == 0 && !reportDue) {
                // Use a later task, because some protocols acknowledge directly before they commit.
                reportDue = true;
                loop.execute(() -> {
                    reportDue = false;
                    new LinkedHashMap<>(counts).forEach(this::report);
                });
            }
        }
    }

    public void clear() {
        counts.keySet().forEach(source -> report(source, 0));
        counts.clear();
        total = 0;
    }

    private void report(Source source, int count) {
        loop.send(source.queue.loop(), () -> source.queue.onUncommitted(source.consumer, count));
    }
}
