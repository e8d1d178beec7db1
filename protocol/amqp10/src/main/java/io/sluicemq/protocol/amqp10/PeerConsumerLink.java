package io.sluicemq.protocol.amqp10;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageEncoder;
import io.sluicemq.protocol.amqp10.peer.PeerSender;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.jspecify.annotations.Nullable;

/** A link that sends to another broker. Its handler owns the queue consumer and settles the deliveries. */
@LoopOwned
final class PeerConsumerLink extends ConsumerLink implements PeerSender {

    /** Credit counts messages, so credit that was granted for small ones could fill the peer's memory with large ones. */
    private static final long MAX_UNSETTLED_BYTES = 4 << 20;

    private PeerSender.@Nullable Handler handler;
    private String queue = "";
    private long unsettledBytes;

    /** @param handler null if the peer initiates the link */
    PeerConsumerLink(Amqp10Session session, Attach remote, int handle, PeerSender.@Nullable Handler handler) {
        super(session, remote, handle);

        this.handler = handler;
    }

    private PeerSender.Handler handler() {
        return requireNonNull(handler);
    }

    @Override
    void open() {
        if (handler == null) {
            handler = (PeerSender.Handler) requireNonNull(connection().initiator()).accept(this, remoteAttach());
        } else if (remoteAttach().getTarget() == null) {
            return; // refused; the detach that follows has the reason (§2.6.3)
        }
        if (handler != null) {
            handler.onAttach(this, remoteAttach());
        }
    }

    @Override
    public void start(Attach response, String source, ConsumerHandle consumer) {
        queue = source;
        attach(response);
        startFlow(consumer);
    }

    @Override
    String address() {
        return queue;
    }

    @Override
    void flow(Flow flow) {
        if (attached()) {
            handler().onFlow(flow);
        }
        super.flow(flow);
    }

    @Override
    long dispatchLimit() {
        return handler().dispatchLimit();
    }

    @Override
    public void deliver(Delivery delivery) {
        if (handler().convertsMessages()) {
            super.deliver(delivery);
        } else {
            enqueue(delivery);
        }
    }

    /** Also returns a delivery that was dispatched while the peer revoked its credit. */
    @Override
    void enqueue(Delivery delivery) {
        super.enqueue(delivery);
        if (attached()) {
            requeueSurplus();
        }
    }

    @Override
    boolean hasCredit() {
        return handler().sendsAllDispatched() || super.hasCredit();
    }

    @Override
    boolean tryBegin(Delivery delivery) {
        if (handler().sendsAllDispatched() && unsettledBytes >= MAX_UNSETTLED_BYTES) {
            return false;
        }
        unsettledBytes += presettles(delivery) ? 0 : delivery.windowBytes();
        return true;
    }

    @Override
    void requeueSurplus() {
        if (!handler().sendsAllDispatched()) {
            super.requeueSurplus();
        }
    }

    @Override
    void requeue(Delivery delivery) {
        handler().onUnsent(delivery);
    }

    @Override
    boolean presettles(Delivery delivery) {
        return handler().presettles(delivery);
    }

    @Override
    long newTag(Delivery delivery, int deliveryId) {
        return handler().tag(delivery);
    }

    @Override
    void encode(Delivery delivery, Amqp10MessageEncoder encoder) {
        handler().encode(delivery, encoder);
    }

    @Override
    void onSent(Delivery delivery, boolean settled) {
        if (settled) {
            handler().onOutcome(delivery, Accepted.getInstance());
        }
    }

    @Override
    void onDisposition(OutgoingDelivery sent, Disposition disposition) {
        DeliveryState state = disposition.getState();
        boolean terminal = ConsumerDispositionHandler.outcome(state) != null;
        if (disposition.getSettled()) {
            session().sent().remove(sent.id());
        } else if (terminal) {
            outcomes().onOutcomeFinal(sent, state);
        } else {
            return;
        }
        handler().onOutcome(sent.delivery(), terminal ? state : null);
        if (unsettledBytes >= MAX_UNSETTLED_BYTES) {
            connection().loop().execute(this::sendIfPossible); // the session is iterating over its deliveries
        }
        unsettledBytes -= sent.delivery().windowBytes();
    }

    @Override
    void cleanUp() {
        session().sent().forEach(sent -> {
            if (sent.link() == this) {
                session().sent().remove(sent.id());
            }
        });
        requeueUnsent();
        if (handler != null) {
            handler.onEnded(endError());
        }
        onReleased();
    }
}
