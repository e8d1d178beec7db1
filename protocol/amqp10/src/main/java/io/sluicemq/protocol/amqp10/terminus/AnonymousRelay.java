package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.consumer.ConsumerOperations.ReplyAddress;
import io.sluicemq.api.session.ConnectionMemory;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.jspecify.annotations.Nullable;

/** A target without an address: each message is routed by its {@code to} field. Resolved addresses are cached. */
@LoopOwned
public final class AnonymousRelay implements ResolvedTarget {

    private static final int MAX_CACHED_ADDRESSES = 1_000;
    private static final long ENTRY_BYTES = 1024;

    private final Target response;
    private final DestinationResolver destinations;
    private final Map<String, Map<DestinationKind, Route>> cache = new LinkedHashMap<>(16, 0.75f, true);
    private final ConnectionMemory memory;
    /** The entries that are charged to connection memory. */
    private int capacity;

    private boolean closed;

    /** The callbacks of lookups in flight, in request order. */
    private final Map<LookupKey, List<TerminusCallback<PublishDestination>>> waiting = new HashMap<>();

    private record LookupKey(String to, DestinationKind kind) implements Comparable<LookupKey> {
        @Override
        public int compareTo(LookupKey other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    AnonymousRelay(Target response, DestinationResolver destinations, ConnectionMemory memory) {
        this.memory = memory;
        this.response = response;
        this.destinations = destinations;
    }

    @Override
    public Target response() {
        return response;
    }

    /** Returns the cached destination without allocating, or null if the caller must use {@link #resolve}. */
    public @Nullable PublishDestination cached(String to, DestinationKind kind) {
        Map<DestinationKind, Route> byKind = cache.get(to);
        Route route = byKind == null ? null : byKind.get(kind);
        if (route != null && !waiting.isEmpty() && waiting.containsKey(new LookupKey(to, kind))) {
            return null;
        }
        return route != null && route.isValid() ? route.current() : null;
    }

    /**
     * Resolves an address, auto-creating a queue as an attach does. To preserve message order, lookups for one address
     * and kind complete in order, and {@link #cached} returns null until they have.
     *
     * @param to the address; null fails with {@code amqp:precondition-failed}
     */
    public void resolve(@Nullable String to, DestinationKind kind, TerminusCallback<PublishDestination> callback) {
        if (to == null || to.isEmpty()) {
            callback.onFailure(new Amqp10Error(
                    AmqpError.PRECONDITION_FAILED, "a message sent to the anonymous relay must have a 'to' address"));
            return;
        }
        LookupKey lookup = new LookupKey(to, kind);
        List<TerminusCallback<PublishDestination>> others = waiting.get(lookup);
        if (others != null) {
            others.add(callback);
            return;
        }
        List<TerminusCallback<PublishDestination>> all = new ArrayList<>(List.of(callback));
        waiting.put(lookup, all);
        destinations.resolve(to, kind, TerminusCallback.of(route -> {
            waiting.remove(lookup);
            // Reply addresses are not cached, because only a lookup shows whether the requester is still there.
            if (!to.startsWith(ReplyAddress.PREFIX)) {
                cache.computeIfAbsent(to, key -> new EnumMap<>(DestinationKind.class)).put(kind, route);
                trimCache();
            }
            all.forEach(each -> each.onSuccess(route.current()));
        }, error -> {
            waiting.remove(lookup);
            all.forEach(each -> each.onFailure(error));
        }));
    }

    /** Reserves memory for a new entry, or evicts the least recently used one. */
    private void trimCache() {
        if (cache.size() <= capacity) {
            return;
        }
        if (!closed && capacity < MAX_CACHED_ADDRESSES && memory.reserve(ENTRY_BYTES) == null) {
            capacity++;
        } else {
            cache.remove(cache.keySet().iterator().next());
        }
    }

    void close() {
        closed = true;
        cache.clear();
        memory.adjust(-capacity * ENTRY_BYTES);
        capacity = 0;
    }

    /** Evicts an address whose destination no longer exists. */
    public void invalidate(@Nullable String to) {
        cache.remove(to);
    }
}
