package io.sluicemq.adminapi.resource;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The routing types and queues of an address. */
public record AddressRouting(
        String vhost, String name, List<String> routingTypes, boolean declared, List<AddressQueue> queues) {

    /** @param filter the queue's selector */
    public record AddressQueue(String name, String routingType, @Nullable String filter) {}
}
