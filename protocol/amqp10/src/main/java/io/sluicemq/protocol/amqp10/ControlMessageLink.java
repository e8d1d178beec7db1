package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.jspecify.annotations.Nullable;

/** A link on which the peer sends small messages that the broker handles itself instead of routing them. */
@LoopOwned
abstract sealed class ControlMessageLink extends Amqp10Link permits TransactionCoordinatorLink, ManagementRequestLink {

    private final String description;
    private final int maxBytes;
    private int deliveryCount;
    private int credit;
    private @Nullable PartialDelivery partial;
    private int reservedBytes;
    private boolean closed;

    /** @param description the kind of message, for errors */
    ControlMessageLink(Amqp10Session session, Attach attach, int handle, String description, int maxBytes) {
        super(session, attach, handle);
        this.description = description;
        this.maxBytes = maxBytes;
        this.deliveryCount = (int) attach.getInitialDeliveryCount();
    }

    abstract void onMessage(PartialDelivery assembled) throws Amqp10Exception;

    /** Called when an aborted delivery has used one credit. */
    abstract void onAborted();

    void onClosed() {}

    @Override
    long remainingCredit() {
        return credit;
    }

    /** Sets the peer's credit. */
    final void grant(int messages) {
        if (attached()) {
            credit = messages;
            sendFlow();
        }
    }

    private void sendFlow() {
        session().sendFlow(handle(), deliveryCount, credit, false);
    }

    @Override
    void flow(Flow flow) {
        if (attached() && flow.getEcho()) {
            sendFlow();
        }
    }

    void transfer(Transfer transfer, byte[] bytes, int at, int length) throws Amqp10Exception {
        if (partial == null) {
            session().onDeliveryStarted(transfer);
            if (credit == 0) {
                throw Amqp10Exception.link(LinkError.TRANSFER_LIMIT_EXCEEDED, "transfer received without link credit");
            }
            partial = new PartialDelivery(transfer, PartialDelivery.tag(transfer));
        } else {
            partial.checkContinuation(transfer);
        }
        if (transfer.getAborted()) {
            endDelivery();
            onAborted();
            return;
        }
        partial.settleIf(transfer.getSettled());
        if (partial.length() + length > maxBytes) {
            throw Amqp10Exception.link(LinkError.MESSAGE_SIZE_EXCEEDED, description + " is too large");
        }
        int grown = partial.add(bytes, at, length, maxBytes);
        if (transfer.getMore()) {
            reserveMemory(grown);
            reservedBytes += grown;
            return;
        }
        PartialDelivery assembled = partial;
        endDelivery();
        if (assembled.format != PartialDelivery.AMQP_MESSAGE) {
            throw Amqp10Exception.link(AmqpError.NOT_IMPLEMENTED, PartialDelivery.unsupportedFormat(assembled.format));
        }
        onMessage(assembled);
    }

    private void endDelivery() {
        releaseMemory(reservedBytes);
        reservedBytes = 0;
        partial = null;
        deliveryCount++;
        credit--;
    }

    /** The peer may settle a delivery before its last transfer arrives. */
    void settledByPeer(int first, int last) {
        if (partial != null && partial.id - first >= 0 && last - partial.id >= 0) {
            partial.settleIf(true);
        }
    }

    final void settle(PartialDelivery delivery, DeliveryState state) {
        if (!delivery.isSettled() && !closed) {
            session().dispositions().disposeIncoming(delivery.id, true, state);
        }
    }

    @Override
    final void release(LinkEndCause end, boolean orderly) {
        closed = true;
        partial = null;
        onClosed();
        onReleased();
    }
}
