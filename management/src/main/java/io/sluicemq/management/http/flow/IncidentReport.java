package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.BacklogView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The routes, backlogs and unrouted messages in {@code /api/why} and {@code /api/flow}. Shared with the CLI. */
public record IncidentReport(
        List<Reach> reached, List<Backlog> backlogs, int backlogsOmitted, List<Unrouted> unrouted,
        int unroutedOmitted) {

    /**
     * The queues that an exchange, topic or address leads to.
     *
     * @param queues the names of the first few
     */
    public record Reach(String virtualHost, String kind, String address, int count, List<String> queues) {}

    /**
     * See {@link io.sluicemq.api.admin.BacklogView}.
     *
     * @param cause a stable name such as {@code no_consumer}; null, like the three texts, if the consumers keep up
     */
    public record Backlog(
            String virtualHost, String queue, @Nullable String subscription, long messagesReady,
            long messagesUnacknowledged, boolean growing, boolean incident, double inRate, double outRate,
            long windowMillis, BacklogView.@Nullable NextLimit limit, @Nullable String cause, @Nullable String problem,
            @Nullable String evidence, @Nullable String advice, List<String> connections) {}

    /**
     * The messages with one routing key that have reached no queue.
     *
     * @param lastAt the time of the latest one, in epoch milliseconds
     * @param nearestBinding null if there is none, or if finding it is left to a request with a subject
     */
    public record Unrouted(
            String virtualHost, String kind, String address, String routingKey, long messages, long lastAt,
            List<Sender> producers, @Nullable String nearestBinding, String advice) {}

    /** @param allUnrouted whether its messages to the exchange have stopped reaching any queue */
    public record Sender(String connection, String client, boolean allUnrouted) {}
}
