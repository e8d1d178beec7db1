package io.sluicemq.api.topology;

import io.sluicemq.base.ImmutableCopy;
import java.util.Set;

/** The declaration of an address. Its queues are declared separately and name it in their arguments. */
public record AddressSpec(String name, Set<RoutingType> routingTypes) {

    public AddressSpec {
        routingTypes = ImmutableCopy.ofSet(routingTypes);
    }
}
