package io.sluicemq.broker.observe.metrics;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * One loop's recent admin events, bounded per kind so that a frequent kind cannot evict the others. Within a kind, the
 * virtual host with the most events loses its oldest one.
 */
@LoopOwned
public final class RecentEventBuffer {

    static final int MAX_PER_KIND = 200;

    private final Loop loop;
    private final Map<BrokerEvent.Kind, ArrayDeque<BrokerEvent>> events = new EnumMap<>(BrokerEvent.Kind.class);

    RecentEventBuffer(Loop loop) {
        this.loop = loop;
    }

    public void add(BrokerEvent event) {
        loop.assertCurrent();
        ArrayDeque<BrokerEvent> ofKind = events.computeIfAbsent(event.kind(), each -> new ArrayDeque<>());
        if (ofKind.size() == MAX_PER_KIND) {
            evictFromLargest(ofKind);
        }
        ofKind.addLast(event);
    }

    private static void evictFromLargest(ArrayDeque<BrokerEvent> ofKind) {
        Map<String, int[]> counts = new HashMap<>();
        int most = 0;
        for (BrokerEvent each : ofKind) {
            most = Math.max(most, ++counts.computeIfAbsent(each.virtualHost(), _ -> new int[1])[0]);
        }
        Iterator<BrokerEvent> oldestFirst = ofKind.iterator();
        while (Objects.requireNonNull(counts.get(oldestFirst.next().virtualHost()))[0] < most) {}
        oldestFirst.remove();
    }

    void removeVirtualHost(String name) {
        events.values().forEach(ofKind -> ofKind.removeIf(each -> each.virtualHost().equals(name)));
    }

    public List<BrokerEvent> all() {
        loop.assertCurrent();
        List<BrokerEvent> all = new ArrayList<>();
        events.values().forEach(all::addAll);
        return all;
    }
}
