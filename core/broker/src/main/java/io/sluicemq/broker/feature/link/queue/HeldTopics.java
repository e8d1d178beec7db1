package io.sluicemq.broker.feature.link.queue;

import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.ConsumerCursor;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.routing.TopicPatternSet;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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

    /** If the peer sends a longer pattern, or more characters in all, every topic is held. */
    private static final int MAX_PATTERN_CHARS = 1024;

    private static final int MAX_CHARS = 64 << 10;

    private final QueueState queue;
    private final QueueConsumer consumer;
    private final Map<String, long[]> firstHeld = new HashMap<>();
    private final long[] scanned;
    private TopicPatternSet held = new TopicPatternSet();
    private long latestWork;

    HeldTopics(QueueState queue, QueueConsumer consumer) {
        this.queue = queue;
        this.consumer = consumer;
        this.scanned = new long[queue.ready().nextSequences().length];
        consumer.cursor().lowerOnRewind(scanned);
    }

    /** Returns the work of matching the latest message. */
    long latestWork() {
        return latestWork;
    }

    /** Returns whether the message must stay in the queue, and if so records its position. */
    boolean holds(QueueEntry entry) {
        if (held.patterns().isEmpty() || !(patternOf(entry.queuedMessage()) instanceof String pattern)) {
            return false;
        }
        long[] first = firstHeld.computeIfAbsent(pattern, _ -> {
            long[] none = new long[scanned.length];
            Arrays.fill(none, Long.MAX_VALUE);
            return none;
        });
        int level = queue.ready().level(entry);
        first[level] = Math.min(first[level], entry.sequence());
        return true;
    }

    /** Only the address with which the peer receives the message counts, which keeps each address in order. */
    private @Nullable String patternOf(Message message) {
        List<String> linked =
                queue.options().filter() instanceof LinkQueueFilter filter ? filter.topicsOf(message) : null;
        if (linked == null) {
            return null;
        }
        String topic = linked.isEmpty()
                ? LinkQueueSpec.topicName(message.exchange(), message.routingKey())
                : LinkQueueSpec.topicName(linked.get(0), linked.get(1));
        boolean reply = !queue.options().durable(); // of the link queues, only that for replies is not durable
        String pattern = held.match(reply ? LinkQueueSpec.replyTopic(message) : topic);
        // The cost is known only afterwards, so the scan pays it before the next message.
        latestWork = held.work();
        return pattern;
    }

    void replace(List<String> next) {
        ConsumerCursor cursor = consumer.cursor();
        Arrays.setAll(scanned, level -> Math.max(scanned[level], cursor.next(level)));
        firstHeld.entrySet().removeIf(each -> !isHeld(each.getKey()) && catchUp(each.getValue(), cursor));
        if (firstHeld.size() > MAX_POSITIONS) {
            firstHeld.clear();
            Arrays.fill(scanned, 0);
        }
        boolean tooLong = next.stream().anyMatch(pattern -> pattern.length() > MAX_PATTERN_CHARS)
                || next.stream().mapToLong(String::length).sum() > MAX_CHARS;
        held = new TopicPatternSet();
        (tooLong ? List.of("#") : next).forEach(held::add);
        latestWork = 0;
        long[] from = scanned.clone();
        firstHeld.forEach((pattern, first) -> {
            if (!isHeld(pattern)) {
                Arrays.setAll(from, level -> Math.min(from[level], first[level]));
            }
        });
        cursor.moveTo(from);
    }

    private boolean isHeld(String pattern) {
        return held.patterns().contains(pattern);
    }

    /** Advances the positions of a pattern that is not held; returns whether none of its messages is left behind. */
    private boolean catchUp(long[] first, ConsumerCursor cursor) {
        Arrays.setAll(first, level -> Math.max(first[level], cursor.next(level)));
        return IntStream.range(0, first.length).allMatch(level -> first[level] >= scanned[level]);
    }
}
