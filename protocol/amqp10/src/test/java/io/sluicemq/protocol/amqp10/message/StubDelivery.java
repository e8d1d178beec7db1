package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;

/** A delivery that is never settled. */
record StubDelivery(Message message, boolean redelivered, int deliveryCount, long expiresAtMillis) implements Delivery {

    static StubDelivery first(Message message) {
        return new StubDelivery(message, false, 0, NEVER);
    }

    @Override
    public String queue() {
        return "q";
    }

    @Override
    public boolean reportsDeliveryCount() {
        return deliveryCount > 0;
    }

    @Override
    public boolean settled() {
        return false;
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
    public void settle(Outcome outcome, Completion completion) {
        throw new UnsupportedOperationException();
    }
}
