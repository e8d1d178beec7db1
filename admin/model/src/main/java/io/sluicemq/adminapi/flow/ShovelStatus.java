package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;

/** The state of a shovel, in the form of RabbitMQ's plugin. */
public record ShovelStatus(
        String vhost, String timestamp, String name, String type, String state, @Omitted @Nullable String srcQueue,
        @Omitted @Nullable String destQueue, @Omitted @Nullable String destUri, @Omitted @Nullable String srcUri,
        @Omitted @Nullable String reason, @Omitted @Nullable String shard) {}
