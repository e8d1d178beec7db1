package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Creates or updates a group. The components are those of {@link UserRequest}. */
@RabbitMqRequest
public record GroupRequest(
        @JsonTypes({"string", "array"}) @Omitted @Nullable JsonNode tags,
        @Omitted @Nullable Map<String, Long> limits, @Omitted @Nullable Boolean link) {}
