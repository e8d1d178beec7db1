package io.sluicemq.adminapi.resource;

import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Declares a queue.
 *
 * @param durable true by default
 * @param type stands for the argument {@code x-queue-type}, as in an export of RabbitMQ 3
 */
@RabbitMqRequest
public record QueueRequest(
        @Omitted @Nullable Boolean durable, @Omitted @Nullable Boolean autoDelete, @Omitted @Nullable String type,
        @Omitted @Nullable ObjectNode arguments) {}
