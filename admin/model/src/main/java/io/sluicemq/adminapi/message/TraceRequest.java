package io.sluicemq.adminapi.message;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.JsonTypes;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/**
 * Searches the history.
 *
 * @param count 20 by default
 */
public record TraceRequest(
        @AllowedRange(min = 1) @Omitted @Nullable List<String> ids, @Omitted @Nullable String selector,
        @JsonTypes({"string", "integer"}) @Omitted @Nullable JsonNode since,
        @JsonTypes({"string", "integer"}) @Omitted @Nullable JsonNode until,
        @AllowedRange(min = 1, max = 1000) @Omitted @Nullable Integer count) implements HistoryChoice {}
