package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.consumer.Delivery;

/** Follows the deliveries of a queue that may hold copies of messages whose home is another shard. */
public interface CopyListener {

    /**
     * Called for each settled entry, after it has left the unacknowledged messages.
     *
     * @return true if the entry is a copy that goes back to its home, so that the queue must not apply the outcome
     */
    boolean onSettled(QueueEntry entry, Delivery.Outcome outcome);
}
