package io.sluicemq.cluster;

import io.sluicemq.cluster.net.NodeNetwork;
import io.sluicemq.cluster.net.NodeRequest;
import java.io.IOException;
import java.util.Collections;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Examines a cluster before its node starts. */
public final class ClusterProbe {

    private static final Logger LOG = LoggerFactory.getLogger(ClusterProbe.class);

    private ClusterProbe() {}

    /** Whether this node's name sorts first. */
    public static boolean isFirstNode(ClusterOptions options) {
        return Collections.min(options.nodes().keySet()).equals(options.node());
    }

    /** Whether another configured node answers and belongs to a cluster. Blocks. */
    public static boolean findsMember(ClusterOptions options) {
        try (NodeNetwork network = new NodeNetwork(options.node(), options.electionTimeout().plusSeconds(2))) {
            network.configure(options.networkSettings());
            return options.nodes().keySet().stream()
                    .anyMatch(node -> !node.equals(options.node()) && isMember(network, node));
        }
    }

    private static boolean isMember(NodeNetwork network, String node) {
        try {
            return !NodeReport.decode(network.call(node, NodeRequest.STATUS, new byte[0])).clusterId().isEmpty();
        } catch (IOException e) {
            LOG.debug("Node {} does not answer", node, e);
            return false;
        }
    }
}
