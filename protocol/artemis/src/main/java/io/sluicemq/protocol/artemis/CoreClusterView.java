package io.sluicemq.protocol.artemis;

import io.sluicemq.api.link.LinkUrl;
import java.util.List;

/** The cluster nodes to which Core clients can fail over. Thread-safe. */
public interface CoreClusterView {
    CoreClusterView SINGLE_BROKER = new CoreClusterView() {};

    /** @param configured whether an operator has stated that clients reach the node at this address */
    record Node(String name, LinkUrl url, boolean configured) {}

    /** The name of this node; empty for a single broker. */
    default String localNode() {
        return "";
    }

    /** The working nodes, including this one, sorted by name. */
    default List<Node> nodes() {
        return List.of();
    }

    /** Runs the listener, on any thread, whenever {@link #nodes} changes, until the returned action is run. */
    default Runnable subscribe(Runnable listener) {
        return () -> {};
    }
}
