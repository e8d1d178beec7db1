package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The unsettled deliveries of detached producer links that can resume only on the same connection (part 2, §2.6.5).
 * Links that outlive their connection are in the {@link ResumableLinkRegistry}.
 *
 * <p>Each link retains its latest deliveries, which count as connection memory. The oldest link is evicted first.
 */
@LoopOwned
final class SuspendedProducerLinks {

    private static final int MAX_LINKS = 256;
    private static final int MAX_DELIVERIES_PER_LINK = 1_000;

    static final int MAX_DELIVERIES = 16_000;

    /** Estimated memory per delivery. */
    private static final int DELIVERY_BYTES = 256;

    private final Amqp10Connection connection;
    private final Map<String, Map<ByteBuffer, IncomingDelivery>> links = new LinkedHashMap<>();
    private int deliveries;

    SuspendedProducerLinks(Amqp10Connection connection) {
        this.connection = connection;
    }

    /** @param unsettled oldest first */
    void suspend(String name, List<IncomingDelivery> unsettled) {
        take(name, Set.of());
        Map<ByteBuffer, IncomingDelivery> byTag = new LinkedHashMap<>();
        Map<ByteBuffer, Integer> uses = new HashMap<>();
        unsettled.forEach(each -> uses.merge(each.tag(), 1, Integer::sum));
        int remaining = unsettled.size();
        for (IncomingDelivery each : unsettled) {
            // A repeated tag could report one delivery's outcome for another.
            if (remaining-- > MAX_DELIVERIES_PER_LINK || uses.getOrDefault(each.tag(), 0) > 1) {
                each.markSettled();
            } else {
                byTag.put(each.tag(), each);
            }
        }
        links.put(name, byTag);
        count(byTag.size());
        while (links.size() > MAX_LINKS || deliveries > MAX_DELIVERIES) {
            String eldest = links.keySet().iterator().next();
            connection.log().log(LogEvent.UNSETTLED_STATE_DISCARDED,
                    "Discarded the resume state of link '{}': connection limit exceeded ({} links, {} deliveries)",
                    eldest,
                    links.size(), deliveries);
            take(eldest, Set.of());
        }
    }

    private void count(int difference) {
        deliveries += difference;
        connection.addMemoryBytes((long) DELIVERY_BYTES * difference);
    }

    /** Removes a link's state and returns the deliveries whose tags are in {@code known}. The rest are forgotten. */
    Map<ByteBuffer, IncomingDelivery> take(String name, Set<ByteBuffer> known) {
        Map<ByteBuffer, IncomingDelivery> retained = links.remove(name);
        if (retained == null) {
            return Map.of();
        }
        count(-retained.size());
        Map<ByteBuffer, IncomingDelivery> requested = new LinkedHashMap<>(retained);
        requested.keySet().retainAll(known);
        retained.keySet().removeAll(known);
        retained.values().forEach(IncomingDelivery::markSettled);
        return requested;
    }
}
