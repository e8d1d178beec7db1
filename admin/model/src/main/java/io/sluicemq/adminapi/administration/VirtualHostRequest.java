package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.List;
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
 * @param shards at most one
 * @param tracing must be false, as must the next two
 */
@RabbitMqRequest
public record VirtualHostRequest(
        @Omitted @Nullable String name, @Omitted @Nullable String description,
        @JsonTypes({
            "string", "array"}) @Omitted @Nullable JsonNode tags,
        @Omitted @Nullable String defaultQueueType, @Omitted @Nullable String defaultqueuetype,
        @Omitted @Nullable ObjectNode metadata, @AllowedRange(min = 1) @Omitted @Nullable List<String> shards,
        @Omitted @Nullable Boolean tracing, @Omitted @Nullable Boolean protectedFromDeletion,
        @Omitted @Nullable Boolean partitioned) {

    /** @param shard null for the least loaded one */
    public static VirtualHostRequest onShard(@Nullable String shard) {
        return new VirtualHostRequest(
                null, null, null, null, null, null, shard == null ? null : List.of(shard), null, null, null);
    }
}
