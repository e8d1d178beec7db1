package io.sluicemq.broker.engine;

import io.sluicemq.api.operate.Event;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/** One loop's recent admin events, bounded per kind so that a frequent kind cannot evict the others. */
@LoopOwned
final class EventRing {

    static final int MOST = 200;

    private final Loop loop;
    private final Map<Event.Kind, ArrayDeque<Event>> events = new EnumMap<>(Event.Kind.class);

    EventRing(Loop loop) {
        this.loop = loop;
    }

    void add(Event.Kind kind, String virtualHost, String subject, String text) {
        loop.assertCurrent();
        ArrayDeque<Event> ofKind = events.computeIfAbsent(kind, each -> new ArrayDeque<>());
        if (ofKind.size() == MOST) {
            ofKind.removeFirst();
        }
        ofKind.addLast(new Event(loop.currentTimeMillis(), kind, virtualHost, subject, text));
    }

    List<Event> all() {
        loop.assertCurrent();
        List<Event> all = new ArrayList<>();
        events.values().forEach(all::addAll);
        return all;
    }
}
