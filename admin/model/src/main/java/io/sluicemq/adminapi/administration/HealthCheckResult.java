package io.sluicemq.adminapi.administration;

import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * The response of one of RabbitMQ's health checks. It has a reason if the check has failed.
 *
 * @param missing the port, or the protocols, that no listener serves
 */
public record HealthCheckResult(
        String status, @Omitted @Nullable String reason, @Omitted @Nullable List<NodeAlarm> alarms,
        @Omitted @Nullable Integer port, @JsonTypes({
            "integer", "array"}) @Omitted @Nullable JsonNode missing,
        @Omitted @Nullable List<Integer> ports, @Omitted @Nullable List<String> protocols) {

    public record NodeAlarm(String node, String resource) {}
}
