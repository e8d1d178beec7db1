package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Lets the links of a connection send multi-frame messages of one size class in turn. The receiving broker buffers
 * every incomplete message, and detaches links if their messages do not fit into its memory together.
 */
@LoopOwned
final class PeerTransferGate {

    /** The first link is sending, and the others wait. */
    private final SequencedSet<PeerConsumerLink> links = new LinkedHashSet<>();

    /** Returns whether the link may send. Otherwise it is resumed once it may. */
    boolean tryAcquire(PeerConsumerLink link) {
        links.add(link);
        return links.getFirst() == link;
    }

    /** Removes a link that is sending or waiting. */
    void release(PeerConsumerLink link) {
        links.remove(link);
        if (!links.isEmpty()) {
            link.connection().loop().execute(links.getFirst()::sendIfPossible);
        }
    }
}
