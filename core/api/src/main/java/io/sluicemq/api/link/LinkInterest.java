package io.sluicemq.api.link;

import java.util.List;

/**
 * Something that a broker wants to receive: a binding of its subscribers or, with an empty exchange, the replies for
 * the node whose ID is {@code key}.
 *
 * @param durable whether the sender collects the messages while the link is down
 * @param via the nodes that the interest came through, starting with the subscriber's
 */
public record LinkInterest(String exchange, String key, boolean durable, List<String> via) {

    /** Returns whether the interest may be passed on to this peer. */
    public boolean mayReach(String peerNode, int maxHops) {
        return via.size() < maxHops && !via.contains(peerNode);
    }
}
