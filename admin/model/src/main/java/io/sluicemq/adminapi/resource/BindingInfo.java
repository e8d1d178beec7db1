package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * A binding.
 *
 * @param source empty for the default exchange
 * @param propertiesKey identifies the binding among those with the same source and destination
 */
public record BindingInfo(
        String source, String vhost, String destination, String destinationType, String routingKey,
        ObjectNode arguments, String propertiesKey, @Omitted @Nullable String shard) implements ShardRow {}
