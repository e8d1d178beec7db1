package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Creates or updates a user, also as an entry of definitions. An absent attribute stays unchanged.
 *
 * @param name only for definitions
 * @param tags an array, or a string with commas; the highest role among them applies
 * @param passwordHash instead of {@code password}, with RabbitMQ's {@code hashingAlgorithm}
 */
@RabbitMqRequest
public record UserRequest(
        @Omitted @Nullable String name, @JsonTypes({"string", "array"}) @Omitted @Nullable JsonNode tags,
        @Omitted @Nullable Map<String, Long> limits, @Omitted @Nullable Boolean loopbackOnly,
        @Omitted @Nullable List<String> groups, @Omitted @Nullable Boolean link, @Omitted @Nullable String password,
        @Omitted @Nullable String passwordHash, @Omitted @Nullable String hashingAlgorithm) {}
