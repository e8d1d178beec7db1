package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Declares an exchange.
 *
 * @param type {@code direct} by default
 * @param durable true by default
 */
@RabbitMqRequest
public record ExchangeRequest(
        @Omitted @Nullable String type, @Omitted @Nullable Boolean durable, @Omitted @Nullable Boolean autoDelete,
        @Omitted @Nullable Boolean internal, @Omitted @Nullable ObjectNode arguments) {}
