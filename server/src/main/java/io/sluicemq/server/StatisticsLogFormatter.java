package io.sluicemq.server;

import io.sluicemq.broker.metrics.BrokerCounters;
import io.sluicemq.transport.ListenerCounters;
import java.util.Collection;

/** Formats the periodic statistics log line: current values, then changes since the last line. Not thread-safe. */
final class StatisticsLogFormatter {

    private final long messageMemoryBytes;
    private BrokerCounters last;
    private long lastRefused;

    StatisticsLogFormatter(long messageMemoryBytes) {
        this.messageMemoryBytes = messageMemoryBytes;
    }

    /** Returns the next line, or null if nothing has changed. */
    String next(BrokerCounters now, Collection<ListenerCounters> listeners) {
        long refused = listeners.stream().mapToLong(ListenerCounters::refused).sum();
        if (now.equals(last) && refused == lastRefused) {
            return null;
        }
        long published = last == null ? 0 : last.published();
        long delivered = last == null ? 0 : last.delivered();
        var line = new StringBuilder()
                .append("Statistics: connections ").append(now.connections())
                .append(", channels ").append(now.channels())
                .append(", queues ").append(now.queues())
                .append(", consumers ").append(now.consumers())
                .append(", ready ").append(now.readyMessages())
                .append(", unacknowledged ").append(now.unsettledMessages())
                .append(now.delayedMessages() == 0 ? "" : ", delayed " + now.delayedMessages())
                .append(now.parkedMessages() == 0 ? "" : ", blocked publishes " + now.parkedMessages())
                .append(now.slowConsumers() == 0 ? "" : ", slow consumers " + now.slowConsumers())
                .append(now.keptLinks() == 0
                        ? ""
                        : ", suspended links " + now.keptLinks() + " with " + now.keptDeliveries() + " deliveries")
                .append(", message memory ").append(now.messageBytes() >> 20)
                .append(" of ").append(messageMemoryBytes >> 20).append(" MiB; since last report: published ")
                .append(now.published() - published)
                .append(", delivered ").append(now.delivered() - delivered);
        append(line, "dropped by length limit", now.droppedByLimit(), last == null ? 0 : last.droppedByLimit());
        append(line, "expired", now.droppedByExpiry(), last == null ? 0 : last.droppedByExpiry());
        append(line, "rejected", now.droppedByRejection(), last == null ? 0 : last.droppedByRejection());
        append(line, "dead-lettered", now.deadLettered(), last == null ? 0 : last.deadLettered());
        append(line, "dropped in dead-letter cycles", now.droppedInCycles(), last == null ? 0 : last.droppedInCycles());
        append(line, "replies dropped", now.droppedReplies(), last == null ? 0 : last.droppedReplies());
        append(line, "dropped by policy", now.droppedByPolicy(), last == null ? 0 : last.droppedByPolicy());
        append(line, "rejected by policy", now.refusedByPolicy(), last == null ? 0 : last.refusedByPolicy());
        append(line, "dropped on connection loss", now.droppedUnconfirmed(),
                last == null ? 0 : last.droppedUnconfirmed());
        append(line, "slow consumers detected", now.slowConsumersFound(), last == null ? 0 : last.slowConsumersFound());
        append(line, "slow consumers disconnected", now.consumersCut(), last == null ? 0 : last.consumersCut());
        append(line, "failed checks", now.failedChecks(), last == null ? 0 : last.failedChecks());
        append(line, "access denied", now.refusedAccesses(), last == null ? 0 : last.refusedAccesses());
        append(line, "rejected by user limits", now.refusedByUserLimit(),
                last == null ? 0 : last.refusedByUserLimit());
        append(line, "connections refused", refused, lastRefused);
        last = now;
        lastRefused = refused;
        return line.toString();
    }

    /** Counters of rare events appear only when they have changed. */
    private static void append(StringBuilder line, String label, long now, long before) {
        if (now != before) {
            line.append(", ").append(label).append(' ').append(now - before);
        }
    }
}
