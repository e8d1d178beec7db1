package io.sluicemq.broker.queue.consumer;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SharedBudget.Share;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Assigns message groups to consumers. A group stays with one consumer, in order, until that consumer has ended and its
 * deliveries are settled. An unowned group goes to the eligible consumer with the fewest groups.
 *
 * <p>Groups are hashed into {@value #BUCKETS} lazily allocated buckets, which bounds memory. A message that the owner
 * filters out or has refused may go to another consumer without moving the group. Gets ignore groups. A bucket whose
 * owner has ended has at least one unsettled message.
 *
 * <p>A message with a negative {@code JMSXGroupSeq} closes its group, which frees the bucket unless other groups use it.
 */
@LoopOwned
public final class MessageGroups {

    static final int BUCKETS = 1024;
    /** Used while topology memory is short. Groups keep their order, but spread over fewer consumers. */
    private static final int FEW_BUCKETS = 32;

    private static final long BUCKETS_BYTES = 10L * BUCKETS;
    private static final short SEVERAL_GROUPS = -1;
    private static final short[] NO_HASHES = {};
    private static final @Nullable QueueConsumer[] NO_OWNERS = {};
    private static final int[] NO_COUNTS = {};

    private final QueueConsumers consumers;
    private final Share memory;
    /** Empty until the first delivery of a grouped message. */
    private @Nullable QueueConsumer[] owners = NO_OWNERS;
    private int[] unsettled = NO_COUNTS;
    /** For each bucket, a positive hash of the only group that its owner has received, 0 for none, or several. */
    private short[] groupHashes = NO_HASHES;
    /** Number of resident ready messages that belong to a group. */
    private int readyMessages;
    /** The number of messages in a redelivery delay, by group; null if there are none. */
    private @Nullable Map<String, Integer> delayed;

    public MessageGroups(QueueConsumers consumers, Share topologyMemory) {
        this.memory = topologyMemory;
        this.consumers = consumers;
    }

    private int bucket(QueueEntry grouped) {
        return bucket(requireNonNull(grouped.group()));
    }

    private int bucket(String group) {
        int hash = group.hashCode() * 0x9E3779B9;
        return hash >>> 32 - Integer.numberOfTrailingZeros(owners.length);
    }

    /** Returns whether any resident ready message belongs to a group. */
    public boolean anyReady() {
        return readyMessages > 0;
    }

    public void onAdded(QueueEntry entry) {
        if (entry.mayHaveGroup() && readyMessages++ == 0) {
            consumers.resetUnfilteredCursors();
        }
    }

    public void onRemoved(QueueEntry entry) {
        if (entry.mayHaveGroup() && --readyMessages == 0) {
            // Consumers may have left the rotation because nothing matched.
            consumers.resetUnfilteredCursors();
        }
    }

    public void onPurged() {
        if (readyMessages > 0) {
            readyMessages = 0;
            consumers.resetUnfilteredCursors();
        }
    }

    /** Returns whether the message matches the consumer and its group, if any, may go to that consumer. */
    public boolean accepts(QueueConsumer consumer, QueueEntry entry) {
        boolean ignoresGroups = consumer.browses() || consumer.hasEnded(); // a get is an ended consumer
        return consumer.matches(entry) && (entry.group() == null || ignoresGroups || allows(entry, consumer));
    }

    /** Returns the {@link MessageFilter#cost} of {@link #accepts}. */
    public long cost(QueueConsumer consumer, QueueEntry entry) {
        String group = entry.group();
        QueueConsumer owner = owners.length == 0 || group == null ? null : owners[bucket(group)];
        return consumer.matchCost(entry) + (owner == null || owner == consumer ? 0 : owner.matchCost(entry));
    }

    public boolean anyDelayed() {
        return delayed != null;
    }

    /** Suspends the entry's group, if any, so that later messages do not overtake it during its redelivery delay. */
    public void onDelayed(QueueEntry entry) {
        if (entry.group() != null) {
            if (delayed == null) {
                delayed = new HashMap<>();
            }
            delayed.merge(entry.group(), 1, Integer::sum);
        }
    }

    /** Resumes a group, which may be null, once all its delayed messages are requeued. */
    public void onDelayEnded(@Nullable String group) {
        if (group != null && delayed != null
                && delayed.computeIfPresent(group, (name, count) -> count == 1 ? null : count - 1) == null) {
            if (delayed.isEmpty()) {
                delayed = null;
            }
            consumers.resetCursors();
        }
    }

    private boolean allows(QueueEntry entry, QueueConsumer consumer) {
        if (delayed != null && delayed.containsKey(entry.group())) {
            return false;
        }
        if (owners.length == 0) {
            return true;
        }
        QueueConsumer owner = owners[bucket(entry)];
        return owner == null || owner == consumer || !owner.hasEnded() && !owner.matches(entry);
    }

    /**
     * Returns {@code consumer} or, for an unowned group, an equally eligible one with fewer groups. If that one must
     * first obtain shared credit, assigns the group to it and returns null; otherwise the consumer whose credit arrives
     * first would own every group.
     */
    public @Nullable QueueConsumer chooseConsumer(QueueEntry entry, QueueConsumer consumer) {
        if (entry.group() == null || owners.length > 0 && owners[bucket(entry)] != null) {
            return consumer;
        }
        QueueConsumer chosen = consumer;
        for (QueueConsumer each : consumers.all()) {
            if (each.groups < chosen.groups
                    && !each.browses()
                    && each.rank() == consumer.rank()
                    && (each.canTake()
                            || each.hasDemand() && each.isWindowOpen() && each.unsettled() <= consumer.unsettled())

                    && consumers.isEligible(each)
                    && each.matchCost(entry) <= MessageFilter.INLINE_COST
                    && each.matches(entry)) {
                chosen = each;
            }
        }
        if (chosen != consumer && !chosen.canTake()) {
            owners[bucket(entry)] = chosen;
            chosen.groups++;
            chosen.mayMatch = true;
            return null;
        }
        return chosen;
    }

    public void onDelivered(QueueEntry entry, QueueConsumer consumer) {
        if (entry.group() == null || consumer.hasEnded()
                || consumer.isPresettled() && entry.queue.options().sharedGroups()) {
            return;
        }
        if (owners.length == 0) {
            owners = new @Nullable QueueConsumer[memory.tryAcquire(BUCKETS_BYTES, memory.limit() / 4)
                    ? BUCKETS
                    : FEW_BUCKETS];
            unsettled = new int[owners.length];
            groupHashes = new short[owners.length];
        }
        int bucket = bucket(entry);
        if (owners[bucket] == null) {
            owners[bucket] = consumer;
            consumer.groups++;
        }
        if (owners[bucket] == consumer && !consumer.isPresettled()) {
            unsettled[bucket]++;
            entry.inGroup = true;
        }
        if (owners[bucket] == consumer && isOnlyGroup(bucket, entry) && consumers.size() > 1 && closesGroup(entry)) {
            free(bucket);
            consumers.resetCursors();
        }
    }

    private boolean isOnlyGroup(int bucket, QueueEntry entry) {
        short hash = (short) (1 + Math.floorMod(requireNonNull(entry.group()).hashCode(), Short.MAX_VALUE));
        groupHashes[bucket] = groupHashes[bucket] == 0 || groupHashes[bucket] == hash ? hash : SEVERAL_GROUPS;
        return groupHashes[bucket] == hash;
    }

    private static boolean closesGroup(QueueEntry entry) {
        Message message = entry.message;
        return message.hasContent()
                && message.format().selectorValue(message, "JMSXGroupSeq") instanceof Integer number && number < 0;
    }

    private void free(int bucket) {
        requireNonNull(owners[bucket]).groups--;
        owners[bucket] = null;
        groupHashes[bucket] = 0;
    }

    public void onSettled(QueueEntry entry) {
        entry.inGroup = false;
        int bucket = bucket(entry);
        unsettled[bucket]--;
        if (unsettled[bucket] == 0 && owners[bucket] instanceof QueueConsumer owner
                && (owner.hasEnded() || entry.queue.options().sharedGroups())) {
            free(bucket);
            consumers.resetCursors();
        }
    }

    /** Call once, when the queue is deleted. */
    public void close() {
        if (owners.length == BUCKETS) {
            memory.release(BUCKETS_BYTES);
        }
    }

    /** Frees the consumer's buckets that have no unsettled messages. */
    public void onConsumerEnded(QueueConsumer consumer) {
        boolean freed = false;
        for (int bucket = 0; bucket < owners.length; bucket++) {
            if (owners[bucket] == consumer && unsettled[bucket] == 0) {
                free(bucket);
                freed = true;
            }
        }
        if (freed) {
            consumers.resetCursors();
        }
    }
}
