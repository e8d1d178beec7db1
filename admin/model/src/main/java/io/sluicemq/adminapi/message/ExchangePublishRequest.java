package io.sluicemq.adminapi.message;

import io.sluicemq.adminapi.AllowedValues;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;

/** Publishes a message to an exchange. */
@RabbitMqRequest
public record ExchangePublishRequest(
        @Omitted @Nullable String routingKey, String payload,
        @AllowedValues({"string", "base64"}) @Omitted @Nullable String payloadEncoding,
        @Omitted @Nullable PublishProperties properties) {}
