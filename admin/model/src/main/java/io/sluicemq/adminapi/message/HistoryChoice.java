package io.sluicemq.adminapi.message;

import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** The fields with which a request chooses messages of the history. */
public interface HistoryChoice {

    @Nullable
    List<String> ids();

    @Nullable
    String selector();

    /** Returns an age such as {@code 30m}, a time in ISO 8601, or epoch milliseconds; as does {@link #until}. */
    @Nullable
    JsonNode since();

    @Nullable
    JsonNode until();
}
