package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.Client.ReplyAddress;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.messaging.Target;

/** A target without an address: each message is routed by its {@code to} field. Resolved addresses are cached. */
@LoopOwned
public final class Relay implements TargetNode {

    private static final int REMEMBERED = 1_000;

    private final String linkName;
    private final Target answer;
    private final Destinations destinations;
    private final Map<String, Map<NodeKind, Destination>> known =
            new LinkedHashMap<>(16, 0.75f, true) {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<String, Map<NodeKind, Destination>> eldest) {
                    return size() > REMEMBERED;
                }
            };

    /** The callbacks of lookups in flight, in request order. */
    private final Map<Asked, List<Answer<Destination>>> waiting = new HashMap<>();

    private record Asked(String to, NodeKind kind) {}

    Relay(String linkName, Target answer, Destinations destinations) {
        this.linkName = linkName;
        this.answer = answer;
        this.destinations = destinations;
    }

    @Override
    public String linkName() {
        return linkName;
    }

    @Override
    public Target answer() {
        return answer;
    }

    /** Returns the cached destination without allocating, or null if the caller must use {@link #resolve}. */
    public Destination known(String to, NodeKind kind) {
        Map<NodeKind, Destination> byKind = known.get(to);
        Destination destination = byKind == null ? null : byKind.get(kind);
        if (destination != null && !waiting.isEmpty() && waiting.containsKey(new Asked(to, kind))) {
            return null;
        }
        boolean outdated = destination != null
                && destination.exchange().equals(Address.DEFAULT_TOPICS)
                && destinations.exists(destination.routingKey());
        return outdated ? null : destination;
    }

    /**
     * Resolves an address, auto-creating a queue as an attach does. To preserve message order, lookups for one address
     * and kind complete in order, and {@link #known} returns null until they have.
     *
     * @param to the address; null fails with {@code amqp:precondition-failed}
     */
    public void resolve(String to, NodeKind kind, Answer<Destination> reply) {
        if (to == null || to.isEmpty()) {
            reply.refused(TerminusError.withoutTo());
            return;
        }
        Asked asked = new Asked(to, kind);
        List<Answer<Destination>> others = waiting.get(asked);
        if (others != null) {
            others.add(reply);
            return;
        }
        List<Answer<Destination>> all = new ArrayList<>(List.of(reply));
        waiting.put(asked, all);
        destinations.resolve(to, kind, new Answer<>() {
            @Override
            public void done(Destination destination) {
                waiting.remove(asked);
                // Reply addresses are not cached, because only a lookup shows whether the requester is still there.
                if (!to.startsWith(ReplyAddress.PREFIX)) {
                    known.computeIfAbsent(to, key -> new EnumMap<>(NodeKind.class)).put(kind, destination);
                }
                all.forEach(each -> each.done(destination));
            }

            @Override
            public void refused(TerminusError error) {
                waiting.remove(asked);
                all.forEach(each -> each.refused(error));
            }
        });
    }

    /** Evicts an address whose destination no longer exists. */
    public void missed(String to) {
        known.remove(to);
    }
}
