package io.sluicemq.management.http.snapshot;

import io.sluicemq.api.admin.MessageRates;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.bridge.BridgeState;
import io.sluicemq.api.bridge.BridgeStatus;
import io.sluicemq.management.http.route.ApiRequest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * Finds the problems of a queue that its state does not show.
 *
 * @param links the blocked links by virtual host and queue
 */
public record QueueHealth(Map<List<String>, List<String>> links) {

    private static final long STALL_MILLIS = 60_000;
    private static final long MIN_REDELIVERIES = 20;

    /** Reads the links of the caller's virtual hosts. */
    public static QueueHealth of(ApiRequest call, ServerAdmin server) {
        Map<List<String>, List<String>> links = new HashMap<>();
        for (BridgeStatus entry : call.await(server.links().status())) {
            List<String> queues = entry.links().isEmpty() && entry.state() != BridgeState.FLOWING
                    ? List.of("")
                    : entry.links().stream().filter(link -> link.state().isBlocked())
                            .map(BridgeStatus.Destination::queue).toList();
            if (call.canAccess(entry.virtualHost())) {
                queues.forEach(queue -> links
                        .computeIfAbsent(List.of(entry.virtualHost(), queue), _ -> new ArrayList<>())
                        .add(entry.mode().kind() + " " + entry.name() + " blocked"));
            }
        }
        return new QueueHealth(links);
    }

    public int blockedLinks() {
        return links.values().stream().mapToInt(List::size).sum();
    }

    /** Returns short phrases such as {@code slow consumer}; none if the queue is healthy. */
    public List<String> problemsOf(QueueView queue) {
        List<String> problems = new ArrayList<>(
                new TreeSet<>(links.getOrDefault(List.of(queue.descriptor().virtualHost(), queue.name()), List.of())));
        MessageRates rates = queue.rates();
        if (queue.slowConsumers() > 0) {
            problems.add("slow consumer");
        } else if (problems.isEmpty() && !queue.paused() && queue.unsettledMessages() > 0
                && queue.oldestMillis() >= STALL_MILLIS && rates.outRate() + rates.acknowledgedRate() == 0) {
            problems.add("stalled consumer");
        }
        // Each message that is no longer ready explains one delivery.
        long redeliveries = rates.out() - (queue.enqueuedMessages() - queue.readyMessages());
        if (redeliveries >= MIN_REDELIVERIES && queue.messages() > 0 && !queue.paused()
                && rates.outRate() > 2 * rates.acknowledgedRate()) {
            problems.add("repeated redeliveries");
        }
        if (queue.atDiskShare()) {
            problems.add("disk share reached");
        }
        return problems;
    }
}
