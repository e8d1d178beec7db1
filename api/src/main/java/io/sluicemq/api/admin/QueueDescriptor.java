package io.sluicemq.api.admin;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;

/**
 * The properties of a queue that are fixed for its lifetime.
 *
 * @param owner the connection that owns an exclusive or temporary queue; otherwise empty
 */
public record QueueDescriptor(String virtualHost, QueueSpec spec, String owner) {

    public String name() {
        return spec.name();
    }
}
