package io.sluicemq.adminapi.administration;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.sluicemq.adminapi.Omitted;
import io.sluicemq.adminapi.RabbitMqRequest;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Creates or replaces a policy.
 *
 * @param applyTo {@code all} by default
 */
@RabbitMqRequest
public record PolicyRequest(
        String pattern, @JsonProperty("apply-to") @Omitted @Nullable String applyTo,
        @Omitted @Nullable Integer priority,
        @Omitted @Nullable ObjectNode definition) {}
