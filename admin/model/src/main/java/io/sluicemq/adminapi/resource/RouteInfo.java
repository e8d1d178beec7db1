package io.sluicemq.adminapi.resource;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where a message would go; see {@link io.sluicemq.api.admin.RoutePreview}.
 *
 * @param truncated whether {@code queues} omits some
 */
public record RouteInfo(
        String vhost, String exchange, String routingKey, boolean routed, @Nullable String refusal,
        @Nullable String nearestBinding, boolean truncated, List<ReachedQueue> queues) {

    /** @param excludedBy the selector that does not match */
    public record ReachedQueue(
            String name, List<String> via, boolean anycast, @Nullable String excludedBy,
            @Nullable String subscription) {}
}
