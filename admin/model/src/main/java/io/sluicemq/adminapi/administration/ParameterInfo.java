package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** One of RabbitMQ's parameters. The definitions of one virtual host omit {@code vhost}. */
public record ParameterInfo(@Omitted @Nullable String vhost, String component, @Omitted @Nullable String name,
        @Omitted @Nullable ObjectNode value) {}
