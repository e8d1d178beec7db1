package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** The state of a link of a federation upstream, in the form of RabbitMQ's plugin. */
public record FederationStatus(
        String vhost, String timestamp, String upstream, String uri, String status, @Omitted @Nullable String type,
        @Omitted @Nullable String exchange, @Omitted @Nullable String queue, @Omitted @Nullable String error,
        @Omitted @Nullable String shard) {}
