package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.Loop;
import org.jspecify.annotations.Nullable;

/**
 * The references that a message's queues hold to its chunked body, one each. As a charge it follows the message through
 * paging, scheduling and dead-lettering. A recovered message needs none, because its record holds the body.
 *
 * @param usage the message's other charge, or null
 */
public record BodyCharge(ChunkedBody body, @Nullable MessageCapacityCharge usage) implements MessageCapacityCharge {

    /** Makes the queues that are about to receive a message hold its body, if that is chunked. */
    public static void attach(Message message, int queues) {
        if (message.chunks() instanceof ChunkedBody body && queues > 0) {
            BodyCharge charge = new BodyCharge(body, message.charge() == null ? null : message.charge().usage());
            charge.retain(queues);
            message.charge(charge);
        }
    }

    /** Adds the references of this many queues. The caller must hold the body. */
    public void retain(int queues) {
        for (int i = 0; i < queues; i++) {
            if (!body.retain()) {
                throw new IllegalStateException("a message was published after its body had been released");
            }
        }
    }

    @Override
    public void onRemoved(Loop caller) {
        body.release();
        if (usage != null) {
            usage.onRemoved(caller);
        }
    }
}
