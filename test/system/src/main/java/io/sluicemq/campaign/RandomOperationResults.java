package io.sluicemq.campaign;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Operation counts and faults of all random clients. Thread-safe. */
final class RandomOperationResults {

    private static final int MAX_FAULTS = 50;

    private final Map<String, LongAdder> counts = new ConcurrentHashMap<>();
    private final List<String> faults = new ArrayList<>();
    private final Map<String, Set<String>> settled = new ConcurrentHashMap<>();
    private final AtomicLong messages = new AtomicLong();
    private long faultCount;

    void count(String description) {
        counts.computeIfAbsent(description, key -> new LongAdder()).increment();
    }

    Map<String, Long> counts() {
        Map<String, Long> sums = new TreeMap<>();
        counts.forEach((description, count) -> sums.put(description, count.sum()));
        return sums;
    }

    synchronized void fault(String description) {
        faultCount++;
        if (faults.size() < MAX_FAULTS) {
            faults.add(description);
        }
    }

    /** The first faults only; see {@link #faultCount}. */
    synchronized List<String> faults() {
        return List.copyOf(faults);
    }

    synchronized long faultCount() {
        return faultCount;
    }

    String nextMessageId() {
        return Long.toString(messages.incrementAndGet());
    }

    /**
     * Records a final settlement that the broker has processed; per second one is a fault. A second delivery would not
     * prove a fault, because a client may observe an earlier delivery late.
     */
    void settled(String queue, String messageId) {
        if (!settled.computeIfAbsent(queue, key -> ConcurrentHashMap.newKeySet()).add(messageId)) {
            fault("message " + messageId + " was settled twice in queue " + queue);
        }
    }
}
