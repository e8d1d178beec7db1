package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** Sets a shovel or a federation upstream. The path takes precedence over {@code component}. */
@RabbitMqRequest
public record ParameterRequest(@Omitted @Nullable ObjectNode value, @Omitted @Nullable String component) {}
