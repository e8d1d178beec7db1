package io.sluicemq.management.http.snapshot;

import io.sluicemq.api.admin.BacklogCause;
import io.sluicemq.api.admin.QueueView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.link.LinkState;
import io.sluicemq.api.link.LinkStatus;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.management.http.route.ApiRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;

/**
 * Finds the problems of a queue that its state does not show.
 *
 * @param links the blocked links by virtual host and queue
 */
public record QueueHealth(Map<List<String>, List<String>> links) {

    /** Reads the links of the caller's virtual hosts. */
    public static QueueHealth of(ApiRequest call, ServerAdmin server) {
        Map<List<String>, List<String>> links = new MixedKeyMap<>();
        for (LinkStatus entry : call.await(server.links().status())) {
            List<String> queues = entry.destinations().isEmpty() && entry.state() != LinkState.FLOWING
                    ? List.of("")
                    : entry.destinations().stream().filter(each -> each.state().isBlocked())
                            .map(LinkStatus.Destination::queue).toList();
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
        if (queue.slowConsumers() > 0) {
            problems.add("slow consumer");
        }
        // The other problems and the state are more specific, except that they do not reveal a loop.
        if (queue.incident() instanceof BacklogCause cause
                && (cause == BacklogCause.REDELIVERY_LOOP || (problems.isEmpty() && !queue.paused()))) {
            problems.add(cause.label());
        }
        if (queue.atDiskShare()) {
            problems.add("disk share reached");
        }
        return problems;
    }
}
