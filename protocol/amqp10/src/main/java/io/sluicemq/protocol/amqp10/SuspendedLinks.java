package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The unsettled deliveries of detached producer links that can resume only on the same connection (part 2, §2.6.5).
 * Links that outlive their connection are in the {@link LinkRegistry}.
 *
 * <p>Each link retains its latest deliveries, which count as connection memory. The oldest link is evicted first.
 */
@LoopOwned
final class SuspendedLinks {

    private static final int MOST_LINKS = 256;
    private static final int MOST_DELIVERIES_OF_LINK = 1_000;

    static final int MOST_DELIVERIES = 16_000;

    /** Estimated memory per delivery. */
    private static final int DELIVERY_BYTES = 256;

    private final ConnectionSession connection;
    private final Map<String, Map<ByteBuffer, Received>> links = new LinkedHashMap<>();
    private int deliveries;

    SuspendedLinks(ConnectionSession connection) {
        this.connection = connection;
    }

    /** @param unsettled oldest first */
    void keep(String name, List<Received> unsettled) {
        drop(name);
        Map<ByteBuffer, Received> byTag = new LinkedHashMap<>();
        int first = Math.max(0, unsettled.size() - MOST_DELIVERIES_OF_LINK);
        for (Received each : unsettled.subList(0, first)) {
            each.over();
        }
        for (Received each : unsettled.subList(first, unsettled.size())) {
            byTag.put(each.tag(), each);
        }
        links.put(name, byTag);
        count(byTag.size());
        while (links.size() > MOST_LINKS || deliveries > MOST_DELIVERIES) {
            String eldest = links.keySet().iterator().next();
            connection.log().line(LogEvent.UNSETTLED_FORGOTTEN,
                    "Discarded the resume state of link '{}': connection limit exceeded ({} links, {} deliveries)", eldest,
                    links.size(), deliveries);
            drop(eldest);
        }
    }

    private void count(int difference) {
        deliveries += difference;
        connection.holdsMemory((long) DELIVERY_BYTES * difference);
    }

    /** Removes a link's state and returns the deliveries whose tags are in {@code known}. The rest are forgotten. */
    Map<ByteBuffer, Received> take(String name, Set<ByteBuffer> known) {
        Map<ByteBuffer, Received> kept = links.remove(name);
        if (kept == null) {
            return Map.of();
        }
        count(-kept.size());
        Map<ByteBuffer, Received> wanted = new LinkedHashMap<>(kept);
        wanted.keySet().retainAll(known);
        kept.keySet().removeAll(known);
        kept.values().forEach(Received::over);
        return wanted;
    }

    private void drop(String name) {
        Map<ByteBuffer, Received> dropped = links.remove(name);
        if (dropped != null) {
            count(-dropped.size());
            dropped.values().forEach(Received::over);
        }
    }
}
