package io.sluicemq.api.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.List;

/** Addresses, exchanges, queues and bindings that a virtual host is to have. */
public record TopologyDeclarations(
        String virtualHost, List<AddressSpec> addresses, List<ExchangeSpec> exchanges, List<QueueSpec> queues,
        List<BindingSpec> bindings) {

    /** @param spec an element of one of the lists */
    public record Rejection(Object spec, BrokerError error) {}
}
