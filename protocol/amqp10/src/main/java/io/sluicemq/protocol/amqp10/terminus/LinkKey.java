package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.base.KeyOrder;

/** Identifies a link within its connection. Names are unique per direction between two containers (§2.6.1). */
public record LinkKey(String name, boolean fromPeer) implements Comparable<LinkKey> {
    @Override
    public int compareTo(LinkKey other) {
        return KeyOrder.compareComponents(this, other);
    }
}
