package io.sluicemq.api.admin;

import io.sluicemq.api.PortableMessage.Property;
import java.util.Map;

/**
 * A message to publish through the admin API.
 *
 * @param exchange empty for the default exchange
 * @param priority from 0 to 255; null if unset
 * @param ttlMillis null for no time-to-live
 * @param properties values of the types documented in {@link Property}
 */
public record AdminPublishRequest(
        String exchange, String routingKey, boolean durable, Integer priority, Long ttlMillis, String appId,
        Map<Property, Object> properties, Map<String, Object> headers, byte[] body) {}
