package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import java.util.HashMap;
import java.util.Map;

/** A connection's links by name. Names are unique per direction between two containers (§2.6.1). */
@LoopOwned
final class LinkNames {

    private record Key(String name, boolean fromPeer) {}

    private final Map<Key, Link> links = new HashMap<>();

    Link take(String name, boolean fromPeer, Link link) {
        return links.put(new Key(name, fromPeer), link);
    }

    void free(String name, boolean fromPeer, Link link) {
        links.remove(new Key(name, fromPeer), link);
    }
}
