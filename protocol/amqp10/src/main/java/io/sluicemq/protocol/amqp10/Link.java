package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.ClientDetails;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.codec.AmqpFault;
import io.sluicemq.protocol.amqp10.terminus.Answer;
import io.sluicemq.protocol.amqp10.terminus.LinkEnd;
import io.sluicemq.protocol.amqp10.terminus.TerminusError;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.LinkError;

/**
 * The attach and detach life cycle common to all links (part 2, §2.6).
 *
 * <p>Invariant: each side detaches once; the handle is freed after both have and the link's resources are released.
 */
@LoopOwned
abstract sealed class Link permits ProducerLink, ConsumerLink, CoordinatorLink {

    private enum Phase {
        /** The peer's attach is being processed. */
        PENDING,
        ATTACHED,
        DETACHED_BY_US,
        /** The broker sends its own detach once all resources are released. */
        DETACHED_BY_PEER,
        /** The link is fully detached, or its session is ending. */
        GONE
    }

    private final AmqpSession session;
    private final String name;
    private final int handle;
    private final long peersHandle;
    private Phase phase = Phase.PENDING;
    private int heldBytes;
    private boolean attachSent;
    /** The error from deleting the terminus, reported in the broker's detach; null on success. */
    private ErrorCondition leftBehind;
    private boolean peersDetachClosed;
    private boolean released;
    private boolean releasing;
    /** The previous link with this name, which must be released before this one opens. */
    private Link predecessor;
    private Link successor;
    /** The broker-wide claim on the link name; null if the terminus does not outlive the connection. */
    private LinkClaim claim;
    private boolean claimGranted;
    private boolean letGo;
    private boolean stolen;

    Link(AmqpSession session, Attach attach, int handle) {
        this.session = session;
        this.name = attach.getName();
        this.peersHandle = attach.getHandle();
        this.handle = handle;
    }

    final AmqpSession session() {
        return session;
    }

    final ConnectionSession connection() {
        return session.connection();
    }

    final ClientDetails.Link details() {
        return new ClientDetails.Link(name, roleInWords(), addressInWords(), creditLeft());
    }

    /** Returns the peer's role, as shown in the admin API. */
    abstract String roleInWords();

    /** Returns the source or target address, or an empty string if unknown. */
    abstract String addressInWords();

    abstract long creditLeft();

    final String name() {
        return name;
    }

    /** Returns the local handle. */
    final int handle() {
        return handle;
    }

    /** Records the link's share of the connection's link memory. */
    final void holds(int bytes) {
        heldBytes = bytes;
    }

    final int heldBytes() {
        return heldBytes;
    }

    final long peersHandle() {
        return peersHandle;
    }

    final boolean attached() {
        return phase == Phase.ATTACHED;
    }

    final boolean pending() {
        return phase == Phase.PENDING;
    }

    /** Returns whether the peer is the sender. */
    abstract boolean fromPeer();

    /** Handles the peer's attach. Must eventually call {@link #attach} or {@link #refuse}. */
    abstract void open();

    abstract void flow(Flow flow);

    void regulateCredit() {}

    /** Releases the link's resources, then calls {@link #released}. Called once. */
    abstract void release(LinkEnd end, boolean orderly);

    // ---- attach

    /** Steals the name from {@code previous}, which may be null, and opens this link once that one is released. */
    final void openBehind(Link before) {
        if (before != null) {
            before.stolen();
            if (!before.isOut()) {
                predecessor = before;
                before.successor = this;
                return;
            }
        }
        open();
    }

    private boolean isOut() {
        return released && predecessor == null;
    }

    private void letSuccessorIn() {
        if (successor != null && isOut()) {
            Link next = successor;
            successor = null;
            next.predecessor = null;
            if (next.pending()) {
                next.open();
            } else {
                next.letSuccessorIn();
            }
        }
    }

    final void attach(Attach ours) {
        phase = Phase.ATTACHED;
        send(ours);
    }

    private void send(Attach ours) {
        attachSent = true;
        connection().write(session.channel(), ours.setName(name).setHandle(handle));
    }

    /** Returns an attach without a terminus, which refuses the link (§2.6.3). */
    abstract Attach refusal();

    /** Sends the {@link #refusal}, then detaches with the given error (§2.6.3). */
    final void refuse(Symbol condition, String description) {
        if (phase == Phase.PENDING) {
            attach(refusal());
            detach(AmqpFault.link(condition, description));
        }
    }

    // ---- detach

    final void detach(AmqpFault fault) {
        connection().log().line(LogEvent.LINK_ERROR,
                "Link '{}' detached with error {}: {}", name, fault.condition(), fault.getMessage());
        detach(fault.error());
    }

    /** Closes the link on the broker's initiative. */
    final void detach(ErrorCondition error) {
        if (phase != Phase.ATTACHED) {
            return;
        }
        phase = Phase.DETACHED_BY_US;
        beforeDetach();
        connection().write(
                session.channel(), new Detach().setHandle(handle).setClosed(true).setError(error));
        releaseOnce(LinkEnd.FAILED, true);
    }

    /** Called when another link attaches with the same name (§2.6.1). */
    private void stolen() {
        stolen = true;
        String reason = "link stolen: another link named '" + name + "' was attached";
        refuse(LinkError.STOLEN, reason);
        detach(new ErrorCondition(LinkError.STOLEN, reason));
    }

    final boolean isStolen() {
        return stolen;
    }

    // ---- broker-wide name claim

    /**
     * Claims the name for a terminus that outlives the connection. {@link #claimed} or {@link #claimFailed} follows.
     */
    final void claim() {
        claim = new LinkClaim(
                connection().key(this), connection().loop(), connection().user().usage().keptLinks(), new Holder());
        connection().links().claim(connection().loop(), claim);
    }

    final boolean claims() {
        return claim != null;
    }

    /** If true, the suspended state now belongs to another event loop. */
    final boolean hasLetGo() {
        return letGo;
    }

    /** Frees the name and passes on the suspended state, if any. The link must have no requests in flight. */
    final void letGo(KeptLink kept) {
        if (claimGranted) {
            claimGranted = false;
            letGo = true;
            connection().links().letGo(connection().loop(), claim, kept);
        }
    }

    /** Forwards a late outcome to the current owner of the suspended state. */
    final void passOn(KeptLink.Arrived arrived, DeliveryState outcome) {
        connection().links().outcome(connection().loop(), claim.key(), arrived, outcome);
    }

    void claimed(KeptLink kept) {
        throw new IllegalStateException("this link type does not claim its name");
    }

    /** Called when a later link took the name first. */
    void claimFailed() {
        throw new IllegalStateException("this link type does not claim its name");
    }

    /** Called when a delivery received by the previous link reaches an outcome. */
    void keptOutcome(KeptLink.Arrived arrived, DeliveryState outcome) {
        throw new IllegalStateException("this link type has no suspended incoming deliveries");
    }

    private final class Holder implements LinkClaim.Holder {
        @Override
        public void granted(KeptLink kept) {
            claimGranted = true;
            claimed(kept);
        }

        @Override
        public void stolen(boolean granted) {
            Link.this.stolen();
            if (!granted) {
                claimFailed();
            }
        }

        @Override
        public void outcome(KeptLink.Arrived arrived, DeliveryState outcome) {
            keptOutcome(arrived, outcome);
        }
    }

    // ---- detach, by either side

    /** Hook for frames that must precede the broker's detach. */
    void beforeDetach() {}

    final void detachedByPeer(Detach detach) {
        if (detach.getError() != null) {
            connection().log().debug("Client detached link '{}' with error {}", name, detach.getError());
        }
        switch (phase) {
            case PENDING, ATTACHED -> {
                phase = Phase.DETACHED_BY_PEER;
                peersDetachClosed = detach.getClosed();
                releaseOnce(peersDetachClosed ? LinkEnd.CLOSED : LinkEnd.DETACHED, true);
            }
            case DETACHED_BY_US -> {
                phase = Phase.GONE;
                freeIfDone();
            }
            case DETACHED_BY_PEER, GONE -> {}
        }
    }

    /** Stops the link without sending a detach; returns whether {@link #releaseWithSession} must follow. */
    final boolean stop() {
        boolean live = !releasing;
        phase = Phase.GONE;
        return live;
    }

    final void releaseWithSession(boolean orderly) {
        if (released) {
            // The peer's detach will never arrive.
            freeIfDone();
        } else {
            releaseOnce(LinkEnd.SESSION_ENDED, orderly);
        }
    }

    private void releaseOnce(LinkEnd end, boolean orderly) {
        if (!releasing) {
            releasing = true;
            release(end, orderly);
        }
    }

    /** Returns a callback that runs {@code done} after terminus cleanup and saves any error for the detach frame. */
    final Answer<Void> whenLeft(Runnable done) {
        return new Answer<>() {
            @Override
            public void done(Void result) {
                done.run();
            }

            @Override
            public void refused(TerminusError error) {
                connection().log().line(LogEvent.LINK_NOT_LEFT_AS_MEANT,
                        "Failed to delete the subscription or temporary destination of link '{}': {}", name, error.description());
                leftBehind = new ErrorCondition(error.condition(), error.description());
                done.run();
            }
        };
    }

    final void released() {
        released = true;
        session.freeName(this);
        if (phase == Phase.DETACHED_BY_PEER) {
            phase = Phase.GONE;
            if (!attachSent) {
                send(refusal());
            }
            connection().write(
                    session.channel(),
                    new Detach().setHandle(handle).setClosed(peersDetachClosed).setError(leftBehind));
        }
        freeIfDone();
        letSuccessorIn();
    }

    private void freeIfDone() {
        if (phase == Phase.GONE && released) {
            session.linkGone(this);
        }
    }
}
