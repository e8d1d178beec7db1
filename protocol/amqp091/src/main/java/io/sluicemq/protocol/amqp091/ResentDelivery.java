package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.consumer.ReloadedDelivery;
import org.jspecify.annotations.Nullable;

/** A delivery resent by basic.recover without requeue. It is not charged to the consumer's window again. */
@LoopOwned
final class ResentDelivery extends ReloadedDelivery {

    ResentDelivery(Delivery delivery) {
        super(delivery instanceof ResentDelivery resent ? resent.original() : delivery);
    }

    @Override
    public boolean redelivered() {
        return true;
    }

    @Override
    public int windowBytes() {
        return 0;
    }

    @Override
    public void settle(Outcome outcome, @Nullable Completion completion) {
        releaseMessage();
        // The client has received the message once, even if it was not sent again.
        original().settle(outcome == Outcome.RELEASED ? Outcome.REQUEUED : outcome, completion);
    }
}
