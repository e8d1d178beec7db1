package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.base.Loop;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.jspecify.annotations.Nullable;

/**
 * The unsettled deliveries of an ended link, retained until it is resumed (part 2, §2.6.5). Ownership moves from the
 * old connection's event loop through the {@link ResumableLinkRegistry} to the new connection's.
 *
 * @param incoming deliveries from the peer; empty for a consumer link
 * @param outgoing deliveries to the peer; empty for a producer link
 * @param epoch the number of times the link has resumed, which keeps delivery tags unique
 * @param lifetimeSeconds the retention time; negative means unlimited
 */
record SuspendedLinkState(List<Incoming> incoming, List<Outgoing> outgoing, int epoch, long lifetimeSeconds) {

    int deliveries() {
        return incoming.size() + outgoing.size();
    }

    static final class Incoming {

        private final ByteBuffer tag;
        private @Nullable DeliveryState outcome;

        Incoming(ByteBuffer tag, @Nullable DeliveryState outcome) {
            this.tag = tag;
            this.outcome = outcome;
        }

        ByteBuffer tag() {
            return tag;
        }

        /** Returns null while the outcome is pending. */
        @Nullable
        DeliveryState outcome() {
            return outcome;
        }

        void outcome(@Nullable DeliveryState state) {
            outcome = state;
        }
    }

    /**
     * A sent delivery that is still unacknowledged in its queue.
     *
     * @param delivery must be settled on {@code loop}
     * @param orderly whether the link ended cleanly, so that the peer knows which deliveries it received
     */
    record Outgoing(long tag, Delivery delivery, Loop loop, boolean orderly) {

        /** Returns the outcome to apply if the peer has no record of the delivery. */
        Outcome fallbackOutcome() {
            return orderly ? Outcome.RETURNED : Outcome.REQUEUED;
        }
    }

    /** Requeues the outgoing deliveries. */
    void discard(Loop current) {
        for (Outgoing each : outgoing) {
            current.send(each.loop, () -> each.delivery.settle(each.fallbackOutcome()));
        }
    }
}
