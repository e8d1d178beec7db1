package io.sluicemq.adminapi.message;

import io.sluicemq.adminapi.AllowedRange;
import io.sluicemq.adminapi.Omitted;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * The first line of a message in an export. It has the bytes that the sender wrote, in Base64.
 *
 * @param decoded a {@link MessageInfo} for readers of the file; an import ignores it
 * @param bodyBytes if it exceeds the length of {@code body}, lines of {@link ExportedBody} follow
 */
public record ExportedMessage(
        @Omitted @Nullable ObjectNode decoded, String format, @Nullable Boolean durable,
        @AllowedRange(max = 255) @Nullable Integer priority,
        @AllowedRange(max = ExportedMessage.MAX_MILLIS) @Nullable Long ttlMillis,
        @AllowedRange(max = ExportedMessage.MAX_MILLIS) @Nullable Long deliverAt,
        @Omitted @Nullable List<ExportedDeath> deaths, String header, @AllowedRange @Nullable Long bodyBytes,
        String body) {

    /** Keeps sums of times from overflowing. */
    public static final long MAX_MILLIS = 1L << 60;

    /** See {@link io.sluicemq.api.message.DeadLetterEvent}. */
    public record ExportedDeath(
            String queue, String reason, @AllowedRange @Nullable Long count,
            @AllowedRange(max = MAX_MILLIS) @Nullable Long timeMillis, @Nullable String exchange,
            @Nullable String originalExpiration, @Nullable Boolean senderSupplied, @Nullable String description,
            @Nullable String arrivalAddress, @Omitted @Nullable List<String> routingKeys) {}
}
