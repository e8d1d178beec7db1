package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Creates or updates a virtual host, also as an entry of definitions. An absent attribute stays unchanged.
 *
 * @param name only for definitions
 * @param tags an array, or a string with commas
 * @param defaultqueuetype another spelling, which some tools use
 * @param metadata the same attributes, as RabbitMQ exports them; those at the top level take precedence
 * @param shard the shard of a new virtual host; by default, the least loaded one
 * @param tracing must be false, as must {@code protectedFromDeletion}
 */
@RabbitMqRequest
public record VirtualHostRequest(
        @Omitted @Nullable String name, @Omitted @Nullable String description,
        @JsonTypes({
            "string", "array"}) @Omitted @Nullable JsonNode tags,
        @Omitted @Nullable String defaultQueueType, @Omitted @Nullable String defaultqueuetype,
        @Omitted @Nullable ObjectNode metadata, @Omitted @Nullable String shard,
        @Omitted @Nullable Boolean tracing, @Omitted @Nullable Boolean protectedFromDeletion) {

    /** @param shard null for the least loaded one */
    public static VirtualHostRequest onShard(@Nullable String shard) {
        return new VirtualHostRequest(null, null, null, null, null, null, shard, null, null);
    }
}
