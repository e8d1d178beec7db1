package io.sluicemq.api.admin;

import io.sluicemq.api.message.RemovalReason;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Selects the messages of a history that meet all conditions.
 *
 * @param ids message IDs, correlation IDs or W3C trace IDs; empty for all messages
 * @param selector a JMS selector; empty for all messages
 * @param sinceMillis with {@code untilMillis}, an inclusive range of epoch milliseconds. It applies to the send in a
 *     trace. In a replay it applies to the enqueue or, with a reason, to the removal.
 * @param reason for a replay, one of {@link #REASONS} or empty
 */
public record HistoryQuery(
        Set<String> ids, String selector, long sinceMillis, long untilMillis, String reason, long limit) {
    /** The message reached no queue. */
    public static final String UNROUTED = "unrouted";

    /** The message or its queue was not durable, and the broker restarted. */
    public static final String RESTART = "restart";

    public static final List<String> REASONS = Stream
            .concat(Stream.of(RemovalReason.values()).map(RemovalReason::label), Stream.of(RESTART, UNROUTED)).toList();

    public boolean covers(long timeMillis) {
        return sinceMillis <= timeMillis && timeMillis <= untilMillis;
    }
}
