package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.value.Timestamp;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Parses the x-death header of a republished message. The header is untrusted, so invalid entries are skipped. */
final class XDeathHeaderParser {

    /** Bounds the cost of a forged history; far above any realistic number of queues. */
    private static final int MAX_ENTRIES = 64;

    private XDeathHeaderParser() {}

    /** @param header the value of x-death, or null */
    static List<DeadLetterEvent> of(Object header) {
        if (!(header instanceof List<?> entries)) {
            return List.of();
        }
        List<DeadLetterEvent> deaths = new ArrayList<>();
        for (Object entry : entries) {
            if (entry instanceof Map<?, ?> table && deaths.size() < MAX_ENTRIES) {
                DeadLetterEvent death = of(table);
                if (death != null) {
                    deaths.add(death);
                }
            }
        }
        return deaths;
    }

    private static DeadLetterEvent of(Map<?, ?> table) {
        DeadLetterEvent.Reason reason = reason(table.get("reason"));
        if (reason == null
                || !(table.get("queue") instanceof String queue)
                || !(table.get("exchange") instanceof String exchange)
                || !(table.get("count") instanceof Long count)
                || count < 1
                || !(table.get("time") instanceof Timestamp time)) {
            return null;
        }
        List<String> keys = table.get("routing-keys") instanceof List<?> list
                ? list.stream().filter(String.class::isInstance).map(String.class::cast).toList()
                : List.of();
        String expiration = table.get("original-expiration") instanceof String text ? text : null;
        return new DeadLetterEvent(queue, reason, count, TimeUnit.SECONDS.toMillis(time.epochSeconds()), exchange, keys,
                expiration, true);
    }

    private static DeadLetterEvent.Reason reason(Object name) {
        for (DeadLetterEvent.Reason reason : DeadLetterEvent.Reason.values()) {
            if (reason.label().equals(name)) {
                return reason;
            }
        }
        return null;
    }
}
