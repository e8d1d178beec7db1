package io.sluicemq.protocol.amqp10.peer;

import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageEncoder;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.jspecify.annotations.Nullable;

/** The sending end of a link to another broker. */
public interface PeerSender extends PeerAttachment {

    /**
     * Completes the attach and starts to apply the peer's credit to {@code consumer}, which the handler cancels.
     *
     * @param response ignored if this side initiated the link
     */
    void start(Attach response, String queue, ConsumerHandle consumer);

    void deliver(Delivery delivery);

    long sentBytes();

    /** Returns why the peer takes no messages, if it has said so by other means than credit; otherwise null. */
    default @Nullable String blockedOn() {
        return null;
    }

    /** Applies a change of {@link Handler#dispatchLimit}. */
    void updateLimit();

    /** Encodes and settles the link's deliveries. */
    non-sealed interface Handler extends PeerAttachment.Handler {

        /** Receives the peer's attach. The handler must eventually start or close the link. */
        void onAttach(PeerSender link, Attach remote);

        void onFlow(Flow flow);

        /** Returns the cumulative number of deliveries that the queue may dispatch, whatever the peer's credit. */
        long dispatchLimit();

        /** Returns whether the peer accepts deliveries that were dispatched before it reduced the credit. */
        boolean sendsAllDispatched();

        /** Returns whether the peer needs AMQP 1.0 messages. Otherwise it accepts every stored format. */
        boolean convertsMessages();

        boolean presettles(Delivery delivery);

        long tag(Delivery delivery);

        void encode(Delivery delivery, Amqp10MessageEncoder encoder);

        /** Receives the outcome, or null if the peer settled without one. A pre-settled delivery is accepted. */
        void onOutcome(Delivery delivery, @Nullable DeliveryState outcome);

        /** Returns a delivery that was not sent, because the peer revoked its credit or the link ended. */
        void onUnsent(Delivery delivery);
    }
}
