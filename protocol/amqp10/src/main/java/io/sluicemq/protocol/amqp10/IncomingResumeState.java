package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.LinkEndCause;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.jspecify.annotations.Nullable;

/** The unsettled deliveries that a producer link inherits on resume and passes on when it ends (part 2, §2.6.13). */
@LoopOwned
final class IncomingResumeState {

    /** Estimated size of the attach response, excluding the link name. */
    private static final int ATTACH_BYTES = 300;

    /** Size of an unsettled map entry, excluding the tag. */
    private static final int UNSETTLED_ENTRY_BYTES = 10;

    private final ProducerLink link;
    /**
     * The tags by which a later link can resume unsettled deliveries. §2.6.12 requires all tags to be unique, but
     * protonj2-client 1.0.0 repeats them, so only inherited tags and those of a link with a claim are checked.
     */
    private final Set<ByteBuffer> tags = new HashSet<>();

    private Map<ByteBuffer, IncomingDelivery> resumable = Map.of();
    /** Deliveries from another connection whose outcome is still pending. */
    private final Map<SuspendedLinkState.Incoming, IncomingDelivery> awaited = new HashMap<>(0);
    /** State inherited but not yet restored, or state to pass on to the next link; may be null. */
    private @Nullable SuspendedLinkState suspended;

    IncomingResumeState(ProducerLink link) {
        this.link = link;
    }

    private Amqp10Connection connection() {
        return link.connection();
    }

    /** @param state the state of the previous link, or null */
    void restore(@Nullable SuspendedLinkState state) {
        suspended = state;
    }

    /**
     * Reports the state of the deliveries that the peer lists, as far as the frame size allows, and forgets the rest.
     *
     * @param unsettled the peer's unsettled map, or null
     * @param second whether the link's rcv-settle-mode is second
     * @return the number of inherited deliveries
     */
    int addUnsettledMap(Attach response, @Nullable Map<Binary, DeliveryState> unsettled, boolean second) {
        Set<ByteBuffer> known = new HashSet<>();
        if (unsettled != null) {
            for (Binary tag : unsettled.keySet()) {
                known.add(ByteBuffer.wrap(tag.asByteArray()));
            }
        }
        resumable = link.hasClaim()
                ? fromSuspended(known, second)
                : new LinkedHashMap<>(connection().suspendedLinks().take(link.name(), known));
        if (resumable.isEmpty()) {
            return 0;
        }
        Map<Binary, DeliveryState> states = new LinkedHashMap<>();
        int freeBytes = connection().peerFrameMax() - ATTACH_BYTES - 4 * link.name().length();
        for (IncomingDelivery each : resumable.values()) {
            // Only outcomes without fields are certain to fit; others are reported when the delivery is resumed.
            freeBytes -= each.tag().remaining() + UNSETTLED_ENTRY_BYTES;
            if (freeBytes < 0) {
                response.setIncompleteUnsettled(true);
                break;
            }
            DeliveryState state = each.outcome();
            states.put(
                    new Binary(each.tag().array()),
                    state instanceof Accepted || state instanceof Released ? state : null);
        }
        response.setUnsettled(states);
        tags.addAll(resumable.keySet());
        return resumable.size();
    }

    private Map<ByteBuffer, IncomingDelivery> fromSuspended(Set<ByteBuffer> known, boolean second) {
        Map<ByteBuffer, IncomingDelivery> taken = new LinkedHashMap<>();
        if (suspended != null) {
            for (SuspendedLinkState.Incoming each : suspended.incoming()) {
                if (known.contains(each.tag())) {
                    IncomingDelivery received = new IncomingDelivery(link, 0, each.tag(), second);
                    received.setSuspended(each);
                    received.outcome(each.outcome());
                    taken.put(each.tag(), received);
                    if (each.outcome() == null) {
                        awaited.put(each, received);
                    }
                }
            }
            suspended = null;
        }
        return taken;
    }

    boolean isTagInUse(ByteBuffer tag) {
        return tags.contains(tag);
    }

    void onReceived(ByteBuffer tag) {
        if (link.hasClaim()) {
            tags.add(tag);
        }
    }

    void onSettled(ByteBuffer tag) {
        tags.remove(tag);
    }

    /** Starts a resumed delivery. Returns it if more transfers follow, and otherwise null. */
    @Nullable
    PartialDelivery onFirstTransfer(Transfer transfer, ByteBuffer tag, boolean settled) {
        PartialDelivery resumed = new PartialDelivery(transfer, tag);
        resumed.resumes = true;
        resumed.settled = settled || transfer.getAborted();
        if (transfer.getMore() && !transfer.getAborted()) {
            return resumed;
        }
        resume(resumed);
        return null;
    }

    /** Handles a resumed delivery after its last transfer. Unknown deliveries are ignored (§2.7.5, resume). */
    void resume(PartialDelivery resumed) {
        link.credit().spend();
        link.credit().releaseUnused();
        IncomingDelivery received = resumable.remove(resumed.tag);
        if (received != null && resumed.settled) {
            tags.remove(resumed.tag);
            link.onInheritedSettled();
            received.markSettled();
        } else if (received != null) {
            received.resume(link, resumed.id);
            link.session().received().add(resumed.id, received);
            if (received.outcome() != null) {
                link.finish(received, received.outcome());
            }
        }
        link.replenishCredit();
    }

    /** Records the late outcome of a suspended delivery, and notifies the peer if it has resumed the delivery. */
    void onOutcome(SuspendedLinkState.Incoming arrived, DeliveryState outcome) {
        if (link.isClaimReleased()) {
            link.forwardOutcome(arrived, outcome);
            return;
        }
        IncomingDelivery received = awaited.remove(arrived);
        if (received == null) {
            arrived.outcome(outcome); // still suspended and owned by this link
        } else if (resumable.containsValue(received)) {
            received.outcome(outcome);
        } else {
            link.finish(received, outcome);
        }
    }

    /** Suspends the unsettled deliveries, unless the link was closed. */
    void end(LinkEndCause cause) {
        if (cause == LinkEndCause.CLOSED) {
            resumable.values().forEach(IncomingDelivery::markSettled);
            resumable = Map.of();
            suspended = null;
            return;
        }
        List<IncomingDelivery> unsettled = takeUnsettled();
        if (unsettled.isEmpty()) {
            return;
        }
        if (link.hasClaim()) {
            suspend(unsettled, link.retentionSeconds());
        } else {
            connection().suspendedLinks().suspend(link.name(), unsettled);
        }
    }

    private List<IncomingDelivery> takeUnsettled() {
        List<IncomingDelivery> unsettled = new ArrayList<>(resumable.values());
        resumable = Map.of();
        UnsettledDeliveryMap<IncomingDelivery> inSession = link.session().received();
        inSession.forEach(received -> {
            if (received.link() == link) {
                unsettled.add(received);
                // Deliveries that were never resumed have no ID in this session.
                inSession.remove(received.id());
            }
        });
        return unsettled;
    }

    private void suspend(List<IncomingDelivery> unsettled, long lifetimeSeconds) {
        List<SuspendedLinkState.Incoming> arrived = new ArrayList<>();
        int remaining = unsettled.size();
        for (IncomingDelivery each : unsettled) {
            // A transactional outcome cannot outlive the transaction's connection.
            if (remaining-- > ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK
                    || each.outcome() instanceof TransactionalState) {
                each.markSettled();
                continue;
            }
            SuspendedLinkState.Incoming retained =
                    each.suspended() == null
                            ? new SuspendedLinkState.Incoming(each.tag(), each.outcome())
                            : each.suspended();
            retained.outcome(each.outcome());
            each.setSuspended(retained);
            arrived.add(retained);
        }
        awaited.clear();
        suspended = arrived.isEmpty() ? null : new SuspendedLinkState(arrived, List.of(), 0, lifetimeSeconds);
    }

    /** Returns the state for a link that resumes on any connection, or null. */
    @Nullable
    SuspendedLinkState suspendedState() {
        return suspended;
    }
}
