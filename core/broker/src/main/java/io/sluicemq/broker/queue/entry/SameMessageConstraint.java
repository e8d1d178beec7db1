package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.DeliveryConstraint;
import io.sluicemq.api.message.Message;

/** Allows one message of a queue. Its sequence number is unique within its priority, and survives paging. */
record SameMessageConstraint(long queueId, int priority, long sequence) implements DeliveryConstraint {

    @Override
    public long cost(Message message) {
        return 1;
    }

    @Override
    public boolean allows(Delivery delivery) {
        return equals(delivery.sameMessage());
    }

    @Override
    public String description() {
        return "message " + sequence;
    }
}
