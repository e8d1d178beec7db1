package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Delivery;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.base.Loop;
import java.nio.ByteBuffer;
import java.util.List;
import org.apache.qpid.protonj2.types.transport.DeliveryState;

/**
 * The unsettled deliveries of an ended link, retained until it is resumed (part 2, §2.6.5). Ownership moves from the
 * old connection's event loop through the {@link LinkRegistry} to the new connection's.
 *
 * @param arrived deliveries from the peer; empty for a consumer link
 * @param sent deliveries to the peer; empty for a producer link
 * @param epoch the number of times the link has resumed, which keeps delivery tags unique
 * @param lifetimeSeconds the retention time; negative means unlimited
 */
record KeptLink(List<Arrived> arrived, List<Sent> sent, int epoch, long lifetimeSeconds) {

    int deliveries() {
        return arrived.size() + sent.size();
    }

    static final class Arrived {

        private final ByteBuffer tag;
        private DeliveryState outcome;

        Arrived(ByteBuffer tag, DeliveryState outcome) {
            this.tag = tag;
            this.outcome = outcome;
        }

        ByteBuffer tag() {
            return tag;
        }

        /** Returns null while the outcome is pending. */
        DeliveryState outcome() {
            return outcome;
        }

        void outcome(DeliveryState state) {
            outcome = state;
        }
    }

    /**
     * A sent delivery that is still unacknowledged in its queue.
     *
     * @param delivery must be settled on {@code loop}
     * @param orderly whether the link ended cleanly, so that the peer knows which deliveries it received
     */
    record Sent(long tag, Delivery delivery, Loop loop, boolean orderly) {

        /** Returns the outcome to apply if the peer has no record of the delivery. */
        Outcome unknown() {
            return orderly ? Outcome.RETURNED : Outcome.REQUEUED;
        }
    }

    /** Requeues the outgoing deliveries. */
    void drop(Loop here) {
        for (Sent each : sent) {
            here.send(each.loop, () -> each.delivery.settle(each.unknown()));
        }
    }
}
