package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import org.jspecify.annotations.Nullable;

/** A resident message for one queue that promises capacity outside a transaction. */
public record PromisedMessage(Message message, long position, int recordPortion) implements CommittedMessage {

    /** Describes a message that is not yet journaled, to request or withdraw a promise. */
    public PromisedMessage(Message message) {
        this(message, QueueEntry.NOT_JOURNALED, 0);
    }

    @Override
    public Metadata metadata() {
        return Metadata.of(message);
    }

    @Override
    public @Nullable MessageCapacityCharge charge() {
        return message.charge();
    }

    @Override
    public long location(boolean journaledQueue) {
        return position;
    }

    @Override
    public int portion(boolean journaledQueue) {
        return recordPortion;
    }
}
