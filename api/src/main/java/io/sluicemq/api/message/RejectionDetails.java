package io.sluicemq.api.message;

import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The information that a rejection adds to a dead letter. It is kept in memory until the dead letter is written.
 *
 * @param description why a client library, this broker or a linked one refused the message; null if none did
 * @param annotations decodes a consumer's annotations for {@link MessageFormat#annotate}, on any event loop
 * @param annotationBytes the size of the encoded annotations; 0 if there are none
 */
public record RejectionDetails(
        @Nullable String description, Supplier<Map<String, @Nullable Object>> annotations, int annotationBytes) {

    public static final RejectionDetails NONE = new RejectionDetails(null, Map::of, 0);

    /** Returns details without annotations. */
    public static RejectionDetails of(@Nullable String description) {
        return description == null ? NONE : new RejectionDetails(description, Map::of, 0);
    }
}
