package io.sluicemq.api.admin;

import io.sluicemq.api.message.PortableMessage.Property;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message to publish through the admin API.
 *
 * @param exchange empty for the default exchange
 * @param priority from 0 to 255; null if unset
 * @param ttlMillis null for no time-to-live
 * @param properties values of the types documented in {@link Property}
 */
public record AdminPublishRequest(
        String exchange, String routingKey, boolean durable, @Nullable Integer priority, @Nullable Long ttlMillis,
        @Nullable String appId,
        Map<Property, Object> properties, Map<String, @Nullable Object> headers, byte[] body) {

    /** Returns the same message for another exchange and routing key. */
    public AdminPublishRequest to(String otherExchange, String key) {
        return new AdminPublishRequest(
                otherExchange, key, durable, priority, ttlMillis, appId, properties, headers, body);
    }
}
