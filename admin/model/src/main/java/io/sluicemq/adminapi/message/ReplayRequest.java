package io.sluicemq.adminapi.message;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Sends messages from the history again.
 *
 * @param queue the destination; by default, the queue that had the messages
 * @param reason selects the messages that have left for this reason
 */
public record ReplayRequest(
        @Omitted @Nullable String queue, @AllowedRange(min = 1) @Omitted @Nullable List<String> ids,
        @Omitted @Nullable String selector,
        @JsonTypes({"string", "integer"}) @Omitted @Nullable JsonNode since,
        @JsonTypes({"string", "integer"}) @Omitted @Nullable JsonNode until,
        @Omitted @Nullable String reason,
        @AllowedRange(min = 1) @Omitted @Nullable Long count, @Omitted @Nullable Boolean preview,
        @JsonProperty("wait") @AllowedRange(
                max = OperationInfo.MAX_WAIT_SECONDS) @Omitted @Nullable Integer waitSeconds)
        implements HistoryChoice, OperationOptions {}
