package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.RemovalReason;

/** Counts queue activity for the broker's metrics. Called on the queue's loop. */
public interface QueueCounters {
    QueueCounters NONE = new QueueCounters() {
        @Override
        public void add(Counter counter, long delta) {}

        @Override
        public void addRemoved(RemovalReason reason, long messages) {}

        @Override
        public void addDropped(RemovalReason reason) {}
    };

    void add(Counter counter, long delta);

    /** Counts messages that left a queue. */
    void addRemoved(RemovalReason reason, long messages);

    /** Counts a removed message that was not dead-lettered, if a setting could have dead-lettered it. */
    void addDropped(RemovalReason reason);

    default void addPagedOut(long bytes) {
        add(Counter.PAGED_OUT, 1);
        add(Counter.PAGED_OUT_BYTES, bytes);
    }
}
