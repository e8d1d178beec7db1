package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.ShardRow;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * An exchange.
 *
 * @param messageStats absent until a producer has sent a message
 */
public record ExchangeInfo(
        String name, String vhost, String type, boolean durable, boolean autoDelete, boolean internal,
        long bindings, ObjectNode arguments, @Omitted @Nullable ExchangeStats messageStats,
        @Omitted @Nullable String policy, @Omitted @Nullable String shard) implements ShardRow {

    public record ExchangeStats(long publishIn, MessageStats.Rate publishInDetails, long publishOut,
            MessageStats.Rate publishOutDetails) {}
}
