package io.sluicemq.api.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The route that a message would take.
 *
 * @param refusal the reason why the broker would refuse the publish, or null
 * @param queues the queues that bindings and diverts lead to, including those whose selectors exclude the message
 */
public record RoutePreview(String exchange, String routingKey, @Nullable String refusal, List<RoutedQueue> queues) {

    /**
     * @param via the divert and the exchanges on the way, such as {@code exchange shop}
     * @param anycast whether the queue takes turns with the other queues of its address
     * @param excludedBy the selector that does not match the message, or null if the queue receives it
     */
    public record RoutedQueue(String name, List<String> via, boolean anycast, @Nullable String excludedBy) {}

    public boolean isRouted() {
        return queues.stream().anyMatch(each -> each.excludedBy == null);
    }
}
