package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.UnroutedView;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Counts by address the messages of one loop that reach no queue. A virtual host evicts only its own addresses. */
@LoopOwned
public final class UnroutedMessageCounter {

    private static final int MAX_ADDRESSES = 128;
    private static final int MAX_NAME_LENGTH = 255;

    private record Key(String kind, String address) implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    /** By virtual host, with the least recent address first. */
    private final Map<String, LinkedHashMap<Key, UnroutedView>> hosts = new HashMap<>();

    void count(String virtualHost, Message message, long nowMillis) {
        String exchange = message.exchange();
        boolean topic = exchange.equals(AddressOperations.TOPIC_EXCHANGE);
        String name = topic || exchange.isEmpty() ? message.routingKey() : exchange;
        Key key = new Key(topic ? "topic" : exchange.isEmpty() ? "queue" : "exchange",
                name.substring(0, Math.min(name.length(), MAX_NAME_LENGTH)));
        var recent = hosts.computeIfAbsent(virtualHost, _ -> new LinkedHashMap<>(16, 0.75f, true));
        recent.merge(key, new UnroutedView(virtualHost, key.kind(), key.address(), 1, nowMillis), UnroutedView::plus);
        if (recent.size() > MAX_ADDRESSES) {
            recent.pollFirstEntry();
        }
    }

    public List<UnroutedView> all() {
        return hosts.values().stream().flatMap(recent -> recent.values().stream()).toList();
    }

    void removeVirtualHost(String name) {
        hosts.remove(name);
    }
}
