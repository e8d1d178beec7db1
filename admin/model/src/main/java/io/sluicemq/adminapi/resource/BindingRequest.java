package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** Creates a binding. The routing key is empty by default. */
@RabbitMqRequest
public record BindingRequest(@Omitted @Nullable String routingKey, @Omitted @Nullable ObjectNode arguments) {}
