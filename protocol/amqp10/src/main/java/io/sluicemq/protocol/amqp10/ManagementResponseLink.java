package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameWriter;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import io.sluicemq.protocol.common.connection.OutputScheduler;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SenderSettleMode;
import org.jspecify.annotations.Nullable;

/** The response half of a management link pair. Holds at most one response, which it sends pre-settled. */
@LoopOwned
final class ManagementResponseLink extends Amqp10Link implements OutputScheduler.Source {

    private int deliveryCount;
    private int credit;
    private boolean draining;
    /** Whether the link waits for the socket or the session window. */
    private boolean scheduled;
    private byte @Nullable [] response;
    private Runnable onDone = () -> {};
    private int position;
    private int deliveryId;

    ManagementResponseLink(Amqp10Session session, Attach attach, int handle) {
        super(session, attach, handle);
    }

    @Override
    String roleName() {
        return "management";
    }

    @Override
    String address() {
        return ManagementRequestLink.ADDRESS;
    }

    @Override
    long remainingCredit() {
        return credit;
    }

    @Override
    Attach refusal() {
        return new Attach()
                .setRole(Role.SENDER)
                .setSenderSettleMode(SenderSettleMode.SETTLED)
                .setInitialDeliveryCount(0)
                .setTarget(remoteAttach().getTarget() instanceof Target target ? target : null);
    }

    @Override
    void open() {
        attach(refusal().setSource(new Source().setAddress(address())).setProperties(ManagementRequestLink.PAIRED));
    }

    @Override
    void flow(Flow flow) {
        if (flow.hasLinkCredit()) {
            int seen = flow.hasDeliveryCount() ? (int) flow.getDeliveryCount() : 0;
            credit = Math.clamp(flow.getLinkCredit() + (seen - deliveryCount), 0, Integer.MAX_VALUE);
        }
        if (attached()) {
            draining = flow.getDrain();
            if (flow.getEcho() && !draining) {
                session().sendFlow(handle(), deliveryCount, credit, false);
            }
            advance();
        }
    }

    /** Sends a response. {@code done} runs before its last frame, or when the link ends without sending it. */
    void send(byte[] message, Runnable done) {
        if (response != null) {
            detach(Amqp10Exception.link(AmqpError.ILLEGAL_STATE, "the previous management response was not received"));
        }
        if (!attached()) {
            done.run();
            return;
        }
        response = message;
        onDone = done;
        try {
            reserveMemory(message.length);
            advance();
        } catch (Amqp10Exception e) {
            detach(e);
        }
    }

    private boolean canSend() {
        return attached() && response != null && (position > 0 || credit > 0);
    }

    private void advance() {
        if (canSend()) {
            if (!scheduled) {
                scheduled = true;
                connection().output().add(this);
            }
        } else if (draining) {
            draining = false;
            deliveryCount += credit;
            credit = 0;
            session().sendFlow(handle(), deliveryCount, 0, true);
        }
    }

    @Override
    public boolean sendSlice() {
        if (response == null || !canSend()) {
            scheduled = false;
            return false;
        }
        if (!session().hasWindow()) {
            session().block(this);
            return false;
        }
        boolean first = position == 0;
        if (first) {
            deliveryId = session().nextDeliveryId();
            deliveryCount++;
            credit--;
        }
        int remaining = response.length - position;
        int length = Math.min(remaining, connection().peerFrameMax() - Amqp10FrameWriter.TRANSFER_BYTES);
        boolean more = length < remaining;
        if (!more) {
            onDone.run(); // some clients fail instead of waiting if their next request has no credit
        }
        ByteBuf out = connection().out();
        int start = Amqp10FrameWriter.beginTransfer(
                out, session().channel(), handle(), deliveryId, deliveryCount, first, true, more);
        out.writeBytes(response, position, length);
        Amqp10FrameWriter.endTransfer(out, start);
        session().frameSent();
        position += length;
        if (!more) {
            releaseMemory(response.length);
            response = null;
            position = 0;
            scheduled = false;
            advance();
        }
        return more;
    }

    @Override
    void release(LinkEndCause end, boolean orderly) {
        connection().output().remove(this);
        session().unblock(this);
        if (response != null) {
            response = null;
            onDone.run();
        }
        onReleased();
    }
}
