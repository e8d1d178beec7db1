package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.ConnectionView;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.base.KeyOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The waiting connections in the response of {@code /api/why}. Shared by the HTTP API and the CLI. */
public record WaitReport(List<Entry> waits) {
    private static final int MAX_WAITS = 50;
    private static final int MAX_NAMED_CONNECTIONS = 5;

    /**
     * The connections of one virtual host that wait for the same reason and holder.
     *
     * @param reason see {@link WaitReason#label}
     * @param waitingMillis the longest of their waits; 0 if unknown
     * @param connections the names of the first few of them
     * @param clients the same names, each with its client ID and user
     */
    public record Entry(
            String virtualHost, String reason, String waitsFor, String holder, int count, long waitingMillis,
            List<String> connections,
            List<String> clients) {}

    private record Cause(String virtualHost, WaitReason reason, String holder) implements Comparable<Cause> {
        @Override
        public int compareTo(Cause other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    /** Groups the waits of these connections, and keeps the largest groups. */
    public static WaitReport of(List<ConnectionView> connections) {
        Map<Cause, List<ConnectionView>> groups = new LinkedHashMap<>();
        for (ConnectionView each : connections) {
            each.waits().forEach((reason, holder) -> groups
                    .computeIfAbsent(new Cause(each.virtualHost(), reason, holder), _ -> new ArrayList<>())
                    .add(each));
        }
        List<Entry> waits = new ArrayList<>();
        groups.forEach((cause, all) -> waits.add(new Entry(
                cause.virtualHost, cause.reason.label(), cause.reason.description(), cause.holder, all.size(),
                all.stream().mapToLong(each -> each.waitMillis().getOrDefault(cause.reason, 0L)).max().orElse(0),
                all.stream().limit(MAX_NAMED_CONNECTIONS).map(ConnectionView::name).toList(),
                all.stream().limit(MAX_NAMED_CONNECTIONS).map(ConnectionView::label).toList())));
        waits.sort(Comparator.comparingInt(Entry::count).reversed());
        return new WaitReport(waits.stream().limit(MAX_WAITS).toList());
    }
}
