package io.sluicemq.cluster.net;

import java.net.InetAddress;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One port's connections that are not authenticated yet. A new connection always gets a place, so that idle or
 * repeated connections from other hosts cannot keep a member out. Thread-safe.
 */
final class PendingHandshakes {
    static final int CAPACITY = 64;

    /** Oldest first. */
    private final Map<NodeConnection, InetAddress> sources = new LinkedHashMap<>();

    /** If the capacity is exceeded, closes the oldest connection of the host that has most, and returns that host. */
    synchronized @Nullable InetAddress add(NodeConnection connection, InetAddress source) {
        sources.put(connection, source);
        if (sources.size() <= CAPACITY) {
            return null;
        }
        Map<InetAddress, Integer> counts = new HashMap<>();
        sources.values().forEach(host -> counts.merge(host, 1, Integer::sum));
        Comparator<NodeConnection> byCount = Comparator.comparingInt(each -> counts.getOrDefault(sources.get(each), 0));
        NodeConnection evicted = Collections.max(sources.keySet(), byCount);
        evicted.close();
        return sources.remove(evicted);
    }

    synchronized void remove(NodeConnection connection) {
        sources.remove(connection);
    }
}
