package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Completion;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.common.consumer.ReloadedMessage;
import java.util.function.Consumer;

/** A delivery resent by basic.recover without requeue. It is not charged to the consumer's window again. */
record ResentDelivery(Delivery original, ReloadedMessage reloaded) implements Delivery {

    static ResentDelivery of(Delivery delivery) {
        return new ResentDelivery(
                delivery instanceof ResentDelivery resent ? resent.original : delivery, new ReloadedMessage());
    }

    @Override
    public Message message() {
        return reloaded.get();
    }

    @Override
    public void releaseMessage() {
        reloaded.release();
    }

    @Override
    public void reloadMessage(Loop caller, Consumer<Message> callback) {
        original.reloadMessage(caller, callback);
    }

    @Override
    public String queue() {
        return original.queue();
    }

    @Override
    public boolean redelivered() {
        return true;
    }

    @Override
    public int deliveryCount() {
        return original.deliveryCount();
    }

    @Override
    public long expiresAtMillis() {
        return original.expiresAtMillis();
    }

    @Override
    public boolean hasRedeliveryPolicy() {
        return original.hasRedeliveryPolicy();
    }

    @Override
    public boolean reportsDeliveryCount() {
        return original.reportsDeliveryCount();
    }

    @Override
    public boolean settled() {
        return original.settled();
    }

    @Override
    public long remaining() {
        return original.remaining();
    }

    @Override
    public int windowBytes() {
        return 0;
    }

    @Override
    public void settle(Outcome outcome, Completion completion) {
        reloaded.release();
        // The client has received the message once, even if it was not sent again.
        original.settle(outcome == Outcome.RELEASED ? Outcome.REQUEUED : outcome, completion);
    }

    @Override
    public Delivery origin() {
        return original.origin();
    }
}
