package io.sluicemq.api.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.List;

/** Exchanges, queues and bindings that a virtual host is to have. */
public record TopologyDeclarations(
        String virtualHost, List<ExchangeSpec> exchanges, List<QueueSpec> queues, List<BindingSpec> bindings) {

    /** @param spec an element of one of the three lists */
    public record Rejection(Object spec, BrokerError error) {}
}
