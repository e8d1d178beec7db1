package io.sluicemq.server;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.transport.ListenerCounters;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Formats the periodic statistics log line: current values, then changes since the last line. Not thread-safe. */
final class StatisticsLogFormatter {

    /** The counters of rare events, which appear only when they have changed. */
    private static final List<Map.Entry<Counter, String>> RARE_EVENTS = List.of(
            Map.entry(Counter.DROPPED_BY_LIMIT, "dropped by length limit"),
            Map.entry(Counter.DROPPED_BY_EXPIRY, "dropped as expired"),
            Map.entry(Counter.DROPPED_BY_REJECTION, "dropped as rejected"),
            Map.entry(Counter.DROPPED_BY_DELIVERY_LIMIT, "dropped by delivery limit"),
            Map.entry(Counter.DROPPED_UNDELIVERABLE, "dropped as undeliverable"),
            Map.entry(Counter.DEAD_LETTERED, "dead-lettered"),
            Map.entry(Counter.DROPPED_IN_CYCLES, "dropped in dead-letter cycles"),
            Map.entry(Counter.DROPPED_REPLIES, "replies dropped"),
            Map.entry(Counter.DROPPED_BY_POLICY, "dropped by policy"),
            Map.entry(Counter.REFUSED_BY_POLICY, "refused by policy"),
            Map.entry(Counter.DROPPED_UNCONFIRMED, "dropped on connection loss"),
            Map.entry(Counter.SLOW_CONSUMERS_FOUND, "slow consumers detected"),
            Map.entry(Counter.CONSUMERS_DISCONNECTED, "slow consumers disconnected"),
            Map.entry(Counter.FAILED_CHECKS, "failed checks"),
            Map.entry(Counter.REFUSED_ACCESSES, "access denied"),
            Map.entry(Counter.REFUSED_BY_USER_LIMIT, "refused by user limits"));

    private final long messageMemoryBytes;
    private BrokerCounters last = BrokerCounters.ZERO;
    private String lastGauges = "";
    private long lastRefused;

    StatisticsLogFormatter(long messageMemoryBytes) {
        this.messageMemoryBytes = messageMemoryBytes;
    }

    /** Returns the next line, or null if nothing that it shows has changed. */
    @Nullable
    String next(BrokerCounters now, Collection<ListenerCounters> listeners) {
        long refused = listeners.stream().mapToLong(ListenerCounters::refused).sum();
        long published = now.published() - last.published();
        long delivered = now.get(Counter.DELIVERED) - last.get(Counter.DELIVERED);
        String gauges = gauges(now);
        StringBuilder events = new StringBuilder();
        for (Map.Entry<Counter, String> event : RARE_EVENTS) {
            events.append(unlessZero(event.getValue(), now.get(event.getKey()) - last.get(event.getKey())));
        }
        events.append(unlessZero("connections refused", refused - lastRefused));
        if (gauges.equals(lastGauges) && published == 0 && delivered == 0 && events.isEmpty()) {
            return null;
        }
        last = now;
        lastGauges = gauges;
        lastRefused = refused;
        return "Statistics: " + gauges + "; since last report: published " + published + ", delivered " + delivered
                + events;
    }

    private String gauges(BrokerCounters now) {
        return "connections " + now.connections() + ", channels " + now.channels() + ", queues " + now.queues()
                + ", consumers " + now.consumers() + ", ready " + now.readyMessages()
                + ", unacknowledged " + now.unsettledMessages()
                + unlessZero("delayed", now.delayedMessages())
                + unlessZero("blocked publishes", now.parkedMessages())
                + unlessZero("slow consumers", now.get(Counter.SLOW_CONSUMERS))
                + ", message memory " + (now.messageBytes() >> 20) + " of " + (messageMemoryBytes >> 20) + " MiB";
    }

    private static String unlessZero(String label, long value) {
        return value == 0 ? "" : ", " + label + " " + value;
    }
}
