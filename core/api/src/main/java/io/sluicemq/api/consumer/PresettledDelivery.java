package io.sluicemq.api.consumer;

import io.sluicemq.api.Completion;
import io.sluicemq.api.message.Message;
import org.jspecify.annotations.Nullable;

/**
 * A delivery that belongs to no queue and needs no acknowledgement, such as a direct reply.
 *
 * @param expiresAtMillis the expiry time, or {@link Delivery#NEVER}
 */
public record PresettledDelivery(Message message, long expiresAtMillis) implements Delivery {

    @Override
    public String queue() {
        return "";
    }

    @Override
    public boolean redelivered() {
        return false;
    }

    @Override
    public int deliveryCount() {
        return 0;
    }

    @Override
    public boolean reportsDeliveryCount() {
        return false;
    }

    @Override
    public boolean settled() {
        return true;
    }

    @Override
    public long remaining() {
        return 0;
    }

    @Override
    public int windowBytes() {
        return message.sizeBytes();
    }

    @Override
    public void settle(Outcome outcome, @Nullable Completion completion) {
        throw new IllegalStateException("a pre-settled delivery cannot be settled");
    }
}
