package io.sluicemq.api.admin;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import java.util.List;
import java.util.stream.Stream;

/** Addresses, exchanges, queues and bindings that a virtual host is to have. */
public record TopologyDeclarations(
        String virtualHost, List<AddressSpec> addresses, List<ExchangeSpec> exchanges, List<QueueSpec> queues,
        List<BindingSpec> bindings) {

    /** Sorts specifications into the four lists. */
    public static TopologyDeclarations of(String virtualHost, List<?> specs) {
        return new TopologyDeclarations(virtualHost, select(specs, AddressSpec.class),
                select(specs, ExchangeSpec.class),
                select(specs, QueueSpec.class), select(specs, BindingSpec.class));
    }

    private static <T> List<T> select(List<?> specs, Class<T> type) {
        return specs.stream().filter(type::isInstance).map(type::cast).toList();
    }

    /** Returns the elements of all lists. */
    public List<Object> specs() {
        return Stream.of(addresses, exchanges, queues, bindings).<Object>flatMap(List::stream).toList();
    }

    /** @param spec an element of one of the lists */
    public record Rejection(Object spec, BrokerError error) {}
}
