package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;

/** A connection's links by name. Names are unique per direction between two containers (§2.6.1). */
@LoopOwned
final class LinkNameIndex {

    private record Key(String name, boolean fromPeer) {}

    private final Map<Key, Amqp10Link> links = new HashMap<>();

    Amqp10Link put(String name, boolean fromPeer, Amqp10Link link) {
        return links.put(new Key(name, fromPeer), link);
    }

    Amqp10Link get(String name, boolean fromPeer) {
        return links.get(new Key(name, fromPeer));
    }

    void remove(String name, boolean fromPeer, Amqp10Link link) {
        links.remove(new Key(name, fromPeer), link);
    }
}
