package io.sluicemq.adminapi.message;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.AllowedValues;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Exports messages.
 *
 * @param after a cursor, which is empty at first. With one, the response ends early, with an {@link ExportContinuation}
 * @param fromPosition omits the messages that were stored before this position of the journal
 */
public record ExportRequest(
        @Omitted @Nullable String selector, @AllowedRange(min = 1) @Omitted @Nullable List<String> ids,
        @AllowedValues({"unacknowledged", "delayed", "ready", "scheduled", "deferred", "dead-lettering"}) @AllowedRange(
                min = 1) @Omitted @Nullable List<String> states,
        @Omitted @Nullable String after, @AllowedRange @Omitted @Nullable Long fromPosition) implements MessageChoice {}
