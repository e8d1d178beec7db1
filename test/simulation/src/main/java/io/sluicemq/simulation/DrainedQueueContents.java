package io.sluicemq.simulation;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The message ids drained from each queue, in order. An absent queue does not exist. */
final class DrainedQueueContents {

    private final Map<String, List<Long>> queues = new HashMap<>();
    private final Map<String, Set<Long>> sets = new HashMap<>();
    private final Set<String> bound = new HashSet<>();
    /** The time reached while waiting for scheduled messages, or 0. */
    long waitedUntilNanos;

    void found(String queue, List<Long> ids, boolean isBound) {
        queues.put(queue, ids);
        sets.put(queue, new HashSet<>(ids));
        if (isBound) {
            bound.add(queue);
        }
    }

    long size() {
        return queues.values().stream().mapToLong(List::size).sum();
    }

    boolean has(QueueModel queue) {
        return queues.containsKey(queue.name);
    }

    boolean isBound(QueueModel queue) {
        return bound.contains(queue.name);
    }

    List<Long> of(QueueModel queue) {
        return queues.getOrDefault(queue.name, List.of());
    }

    boolean has(QueuedMessageModel copy) {
        Set<Long> ids = sets.get(copy.queue.name);
        return ids != null && ids.contains(copy.sent.id);
    }
}
