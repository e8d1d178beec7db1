package io.sluicemq.api.admin;

import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The trend of a queue's backlog and its cause.
 *
 * @param incident whether the queue grows, repeats its deliveries or has only stalled consumers
 * @param inRate the messages enqueued per second during the last {@code windowMillis}
 * @param outRate the messages removed per second, for any reason; a redelivery does not count
 * @param limit the limit that the queue reaches first at these rates; null if it approaches none
 * @param cause null if the consumers keep up
 */
public record BacklogView(
        String virtualHost, String queue, long readyMessages, long unsettledMessages, boolean growing, boolean incident,
        double inRate, double outRate, long windowMillis, @Nullable NextLimit limit, @Nullable Finding cause) {

    /** Incidents come first, and then the longest queues. */
    public static final Comparator<BacklogView> BY_URGENCY = Comparator.comparing((BacklogView each) -> !each.incident)
            .thenComparingLong(each -> -each.readyMessages - each.unsettledMessages)
            .thenComparing(BacklogView::queue);

    /** @param description such as {@code max-size-messages 1000 (policy block)} */
    public record NextLimit(String description, long remainingMillis) {}

    /**
     * @param evidence a clause with the names and numbers that show the cause
     * @param connections the names of the first few connections whose consumers are responsible
     */
    public record Finding(BacklogCause kind, String evidence, List<String> connections) {}

    /** The most urgent backlogs, and the number of the others. */
    public record Ranking(List<BacklogView> backlogs, int omitted) {

        public static final int MAX_BACKLOGS = 50;
        public static final Ranking NONE = new Ranking(List.of(), 0);

        public Ranking plus(Ranking other) {
            List<BacklogView> kept = Stream.concat(backlogs.stream(), other.backlogs.stream())
                    .sorted(BY_URGENCY).limit(MAX_BACKLOGS).toList();
            return new Ranking(kept, omitted + other.omitted + backlogs.size() + other.backlogs.size() - kept.size());
        }
    }
}
