package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.jspecify.annotations.Nullable;

/** An unsettled delivery sent to the peer. Owned by the connection's event loop. */
final class OutgoingDelivery {

    private final ConsumerLink link;
    private final int id;
    private final Delivery delivery;
    /** Whether an outcome is waiting for a transaction commit or for the queue's confirmation. */
    private boolean outcomePending;
    private boolean remotelySettled;

    OutgoingDelivery(ConsumerLink link, int id, Delivery delivery) {
        this.link = link;
        this.id = id;
        this.delivery = delivery;
    }

    ConsumerLink link() {
        return link;
    }

    int id() {
        return id;
    }

    Delivery delivery() {
        return delivery;
    }

    boolean isOutcomePending() {
        return outcomePending;
    }

    void markOutcomePending() {
        outcomePending = true;
    }

    void clearOutcomePending() {
        outcomePending = false;
    }

    void markRemotelySettled() {
        remotelySettled = true;
    }

    boolean isRemotelySettled() {
        return remotelySettled;
    }

    /** Returns a completion that sends the broker's settlement once the outcome is final. */
    Completion settleCompletion(DeliveryState state) {
        return new Completion(link.connection().loop()) {
            @Override
            protected void complete(@Nullable BrokerError refusal) {
                link.outcomes().onOutcomeFinal(OutgoingDelivery.this, state);
            }
        };
    }
}
