package io.sluicemq.api.admin;

import io.sluicemq.api.TopologyOperations.QueueSpec;

/**
 * The properties of a queue that are fixed for its lifetime.
 *
 * @param owner the connection that owns an exclusive or temporary queue; otherwise empty
 * @param loop the index of the owning event loop
 */
public record QueueDescriptor(String virtualHost, QueueSpec spec, String owner, int loop) {

    public String name() {
        return spec.name();
    }
}
