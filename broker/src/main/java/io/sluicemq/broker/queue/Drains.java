package io.sluicemq.broker.queue;

import java.util.ArrayList;
import java.util.List;

/**
 * Pending consumer drain requests. Each is completed once, by the first {@link #check} that finds it drained;
 * {@link Deliveries} checks after every relevant event. Owned by the queue's loop.
 */
final class Drains {

    /** See {@link Deliveries#isDrained}; {@code limitChanges} is the consumer's count when the drain began. */
    private record Drain(QueueConsumer consumer, int limitChanges, long enoughLoaded, long[] ends, Runnable answer) {}

    private final Deliveries deliveries;
    private final List<Drain> waiting = new ArrayList<>(0);

    Drains(Deliveries deliveries) {
        this.deliveries = deliveries;
    }

    void add(QueueConsumer consumer, long enoughLoaded, long[] ends, Runnable answer) {
        waiting.add(new Drain(consumer, consumer.limitChanges(), enoughLoaded, ends, answer));
    }

    void check() {
        for (int i = 0; i < waiting.size(); i++) {
            Drain drain = waiting.get(i);
            if (deliveries.isDrained(drain.consumer, drain.enoughLoaded, drain.ends)) {
                waiting.remove(i);
                drain.consumer.limitToGiven(drain.limitChanges);
                drain.answer.run();
                // A callback on this loop may have changed the list.
                i = -1;
            }
        }
    }
}
