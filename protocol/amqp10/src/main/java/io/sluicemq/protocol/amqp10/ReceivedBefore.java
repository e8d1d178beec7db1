package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.LinkEnd;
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

/** The unsettled deliveries that a producer link inherits on resume and passes on when it ends (part 2, §2.6.13). */
@LoopOwned
final class ReceivedBefore {

    /** Estimated size of the attach response, excluding the link name. */
    private static final int ATTACH_BYTES = 300;

    /** Size of an unsettled map entry, excluding the tag. */
    private static final int UNSETTLED_ENTRY_BYTES = 10;

    private final ProducerLink link;
    private Map<ByteBuffer, Received> resumable = Map.of();
    /** Deliveries from another connection whose outcome is still pending. */
    private final Map<KeptLink.Arrived, Received> awaited = new HashMap<>(0);
    /** State inherited but not yet restored, or state to pass on to the next link; may be null. */
    private KeptLink kept;

    ReceivedBefore(ProducerLink link) {
        this.link = link;
    }

    private ConnectionSession connection() {
        return link.connection();
    }

    /** @param left the state of the previous link, or null */
    void take(KeptLink left) {
        kept = left;
    }

    /**
     * Reports the state of the deliveries that the peer lists, as far as the frame size allows, and forgets the rest.
     *
     * @param unsettled the peer's unsettled map, or null
     * @param second whether the link's rcv-settle-mode is second
     * @return the tags in use
     */
    Set<ByteBuffer> tell(Attach answer, Map<Binary, DeliveryState> unsettled, boolean second) {
        Set<ByteBuffer> known = new HashSet<>();
        if (unsettled != null) {
            for (Binary tag : unsettled.keySet()) {
                known.add(ByteBuffer.wrap(tag.asByteArray()));
            }
        }
        resumable = link.claims()
                ? ofKept(known, second)
                : new LinkedHashMap<>(connection().suspendedLinks().take(link.name(), known));
        if (resumable.isEmpty()) {
            return Set.of();
        }
        Map<Binary, DeliveryState> told = new LinkedHashMap<>();
        int room = connection().peerFrameMax() - ATTACH_BYTES - 4 * link.name().length();
        for (Received each : resumable.values()) {
            // Only outcomes without fields are certain to fit; others are reported when the delivery is resumed.
            room -= each.tag().remaining() + UNSETTLED_ENTRY_BYTES;
            if (room < 0) {
                answer.setIncompleteUnsettled(true);
                break;
            }
            DeliveryState state = each.outcome();
            told.put(
                    new Binary(each.tag().array()),
                    state instanceof Accepted || state instanceof Released ? state : null);
        }
        answer.setUnsettled(told);
        return Set.copyOf(resumable.keySet());
    }

    private Map<ByteBuffer, Received> ofKept(Set<ByteBuffer> known, boolean second) {
        Map<ByteBuffer, Received> taken = new LinkedHashMap<>();
        if (kept != null) {
            for (KeptLink.Arrived each : kept.arrived()) {
                if (known.contains(each.tag())) {
                    Received received = new Received(link, 0, each.tag(), second);
                    received.keptAs(each);
                    received.outcome(each.outcome());
                    taken.put(each.tag(), received);
                    if (each.outcome() == null) {
                        awaited.put(each, received);
                    }
                }
            }
            kept = null;
        }
        return taken;
    }

    /** Returns null if the tag is unknown. */
    Received resumed(ByteBuffer tag) {
        return resumable.remove(tag);
    }

    /** Records a late outcome. Returns the delivery if the peer has resumed it and must be notified, otherwise null. */
    Received outcome(KeptLink.Arrived arrived, DeliveryState outcome) {
        Received received = awaited.remove(arrived);
        if (received == null) {
            arrived.outcome(outcome); // still suspended and owned by this link
            return null;
        }
        if (resumable.containsValue(received)) {
            received.outcome(outcome);
            return null;
        }
        return received;
    }

    /** Suspends the unsettled deliveries, unless the link was closed. The lifetime applies across connections. */
    void end(LinkEnd how, long lifetimeSeconds) {
        if (how == LinkEnd.CLOSED) {
            resumable.values().forEach(Received::over);
            resumable = Map.of();
            kept = null;
            return;
        }
        List<Received> unsettled = takeUnsettled();
        if (unsettled.isEmpty()) {
            return;
        }
        if (link.claims()) {
            keep(unsettled, lifetimeSeconds);
        } else {
            connection().suspendedLinks().keep(link.name(), unsettled);
        }
    }

    private List<Received> takeUnsettled() {
        List<Received> unsettled = new ArrayList<>(resumable.values());
        resumable = Map.of();
        Unsettled<Received> ofSession = link.session().received();
        ofSession.forEach(received -> {
            if (received.link() == link) {
                unsettled.add(received);
            }
        });
        unsettled.forEach(received -> ofSession.remove(received.id()));
        return unsettled;
    }

    private void keep(List<Received> unsettled, long lifetimeSeconds) {
        List<KeptLink.Arrived> arrived = new ArrayList<>();
        int left = unsettled.size();
        for (Received each : unsettled) {
            // A transactional outcome cannot outlive the transaction's connection.
            if (left-- > LinkRegistry.MOST_DELIVERIES_OF_LINK || each.outcome() instanceof TransactionalState) {
                each.over();
                continue;
            }
            KeptLink.Arrived as =
                    each.kept() == null ? new KeptLink.Arrived(each.tag(), each.outcome()) : each.kept();
            as.outcome(each.outcome());
            each.keptAs(as);
            arrived.add(as);
        }
        awaited.clear();
        kept = arrived.isEmpty() ? null : new KeptLink(arrived, List.of(), 0, lifetimeSeconds);
    }

    /** Returns the state for a link that resumes on any connection, or null. */
    KeptLink left() {
        return kept;
    }
}
