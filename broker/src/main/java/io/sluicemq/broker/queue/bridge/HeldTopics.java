package io.sluicemq.broker.queue.bridge;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.queue.entry.ConsumerCursor;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.options.BridgeQueueFilter;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The topics that a link's consumer passes over, because their subscriptions on the peer are full. When they change, its
 * cursor moves to the first message that it may take, so a backlog is not read again for each change.
 *
 * <p>Invariant: each ready message before {@link #scanned} matches a pattern whose {@link #firstHeld} is not after it.
 * Positions are sequence numbers, one for each priority level.
 */
@LoopOwned
final class HeldTopics {

    /** With more positions than this, the scan starts again from the head of the queue. */
    private static final int MAX_POSITIONS = 4096;

    private final QueueState queue;
    private final Map<String, long[]> firstHeld = new HashMap<>();
    private final long[] scanned;
    private Set<String> patterns = Set.of();
    private Map<String, WildcardPattern> wildcards = Map.of();

    HeldTopics(QueueState queue) {
        this.queue = queue;
        this.scanned = new long[queue.ready.nextSequences().length];
    }

    /** Returns whether the message must stay in the queue, and if so records its position. */
    boolean holds(QueueEntry entry) {
        if (patterns.isEmpty() || !(patternOf(entry.message) instanceof String pattern)) {
            return false;
        }
        long[] first = firstHeld.computeIfAbsent(pattern, _ -> {
            long[] none = new long[scanned.length];
            Arrays.fill(none, Long.MAX_VALUE);
            return none;
        });
        int level = queue.ready.level(entry);
        first[level] = Math.min(first[level], entry.sequence);
        return true;
    }

    /** Only the address with which the peer receives the message counts, which keeps each address in order. */
    private @Nullable String patternOf(Message message) {
        List<String> linked =
                queue.options().filter() instanceof BridgeQueueFilter filter ? filter.topicsOf(message) : null;
        if (linked == null) {
            return null;
        }
        String topic = linked.isEmpty()
                ? BridgeQueueSpec.topicName(message.exchange(), message.routingKey())
                : BridgeQueueSpec.topicName(linked.get(0), linked.get(1));
        if (patterns.contains(topic)) {
            return topic;
        }
        for (Map.Entry<String, WildcardPattern> each : wildcards.entrySet()) {
            if (each.getValue().matches(topic)) {
                return each.getKey();
            }
        }
        return null;
    }

    void replace(List<String> next, ConsumerCursor cursor) {
        Arrays.setAll(scanned, level -> Math.max(scanned[level], cursor.next(level)));
        firstHeld.entrySet().removeIf(each -> !patterns.contains(each.getKey()) && catchUp(each.getValue(), cursor));
        if (next.isEmpty() || firstHeld.size() > MAX_POSITIONS) {
            firstHeld.clear();
            Arrays.fill(scanned, 0);
        }
        patterns = Set.copyOf(next);
        wildcards = next.stream()
                .filter(WildcardPattern::hasWildcardCharacter)
                .collect(Collectors.toMap(text -> text, WildcardPattern::of, (one, _) -> one, LinkedHashMap::new));
        long[] from = scanned.clone();
        firstHeld.forEach((pattern, first) -> {
            if (!patterns.contains(pattern)) {
                Arrays.setAll(from, level -> Math.min(from[level], first[level]));
            }
        });
        cursor.reset();
        for (int level = 0; level < from.length; level++) {
            cursor.advanceTo(level, from[level]);
        }
    }

    /** Advances the positions of a pattern that is not held; returns whether none of its messages is left behind. */
    private boolean catchUp(long[] first, ConsumerCursor cursor) {
        Arrays.setAll(first, level -> Math.max(first[level], cursor.next(level)));
        return IntStream.range(0, first.length).allMatch(level -> first[level] >= scanned[level]);
    }
}
