package io.sluicemq.adminapi.message;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.Omitted;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * The properties of a message to publish, with the names of AMQP 0-9-1. A string has at most 255 bytes.
 *
 * @param deliveryMode 2 for a persistent message
 * @param expiration the time to live in milliseconds
 * @param timestamp in epoch seconds
 */
public record PublishProperties(
        @AllowedRange(min = 1, max = 2) @Omitted @Nullable Integer deliveryMode,
        @AllowedRange(max = 255) @Omitted @Nullable Integer priority,
        @AllowedRange(max = 0xFFFF_FFFFL) @Omitted @Nullable Long expiration,
        @AllowedRange(max = 253_402_300_799L) @Omitted @Nullable Long timestamp,
        @Omitted @Nullable String contentType, @Omitted @Nullable String contentEncoding,
        @Omitted @Nullable String correlationId, @Omitted @Nullable String replyTo,
        @Omitted @Nullable String messageId, @Omitted @Nullable String type, @Omitted @Nullable String appId,
        @Omitted @Nullable String userId, @Omitted @Nullable ObjectNode headers) {}
