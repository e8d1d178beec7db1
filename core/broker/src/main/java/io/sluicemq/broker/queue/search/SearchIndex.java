package io.sluicemq.broker.queue.search;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PropertyEquality;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.entry.QueueEntryOwner;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.routing.matching.SearchKey;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Lets a selector with an equality skip the ready messages that have another value, without reading them. It keeps about
 * five bytes for each message and property. It is only a cache: a search reads the messages that it does not cover, and
 * adds them while there is memory.
 *
 * <p>A property is indexed from the first search for it until the queue is empty. The correlation ID and the message ID
 * are indexed in advance for a backlog that no consumer takes in order.
 */
@LoopOwned
public final class SearchIndex {

    /** It is cheaper to examine fewer messages than to index them. */
    private static final int MIN_BACKLOG = 64;
    private static final int MAX_PROPERTIES = 8;
    private static final int MAX_ROUNDS = 64;
    private static final int DELIVERIES_PER_TRIM = 1024;
    private static final PropertyIndex[] NONE = {};

    private final QueueEntryOwner queue;
    private final ReadyMessages ready;
    private final Share memory;

    private PropertyIndex[] indexes = NONE;
    private int deliveries;

    public SearchIndex(QueueEntryOwner queue, ReadyMessages ready, Share memory) {
        this.queue = queue;
        this.ready = ready;
        this.memory = memory;
    }

    private @Nullable PropertyIndex open(String identifier, int level) {
        int inLevel = 0;
        for (PropertyIndex index : indexes) {
            if (index.level() == level && index.identifier().equals(identifier)) {
                return index;
            }
            inLevel += index.level() == level ? 1 : 0;
        }
        if (ready.size() < MIN_BACKLOG || (inLevel >= MAX_PROPERTIES && !SearchKey.isId(identifier))
                || (ready.resident(level) == 0 && !ready.hasPaged(level))) {
            return null;
        }
        indexes = Arrays.copyOf(indexes, indexes.length + 1);
        indexes[indexes.length - 1] = new PropertyIndex(identifier, level, ready, memory);
        return indexes[indexes.length - 1];
    }

    /** Returns a sequence number such that no ready message from {@code start} up to it satisfies all the keys. */
    public long nextCandidate(List<SearchKey> keys, int level, long start) {
        if (keys.size() > 1 && keys.stream().anyMatch(key -> isIncompleteAt(key, level, start))) {
            return start; // skipping by one key would leave the index of another in fragments
        }
        long at = start;
        for (int round = 0, agreeing = 0; agreeing < keys.size() && round < MAX_ROUNDS; round++) {
            SearchKey key = keys.get(round % keys.size());
            long before = at;
            if (open(key.identifier(), level) instanceof PropertyIndex index) {
                index.setSearched(true);
                at = index.nextCandidate(at, key.hashes());
            }
            agreeing = at == before ? agreeing + 1 : 1;
        }
        return at;
    }

    private boolean isIncompleteAt(SearchKey key, int level, long start) {
        return open(key.identifier(), level) instanceof PropertyIndex index && index.takesNewMessages()
                && !index.covers(ready.firstFrom(level, start));
    }

    /** Records a ready message that a search for these keys has read. */
    public void onExamined(List<SearchKey> keys, Message message, int level, long sequence) {
        for (int i = 0; i < keys.size(); i++) {
            if (open(keys.get(i).identifier(), level) instanceof PropertyIndex index && !index.covers(sequence)) {
                index.setSearched(true);
                if (!index.add(sequence, queue.propertiesOf(message))) {
                    Stream.of(indexes).filter(other -> !other.searched()).forEach(PropertyIndex::clear);
                }
            }
        }
    }

    /** @param indexesIds whether a search by ID is likely enough to prepare for it */
    public void onAppended(Message message, int level, long sequence, boolean indexesIds) {
        if (indexesIds) {
            open(PropertyEquality.CORRELATION_ID, level);
            open(PropertyEquality.MESSAGE_ID, level);
        }
        for (PropertyIndex index : indexes) {
            if (index.level() == level && (indexesIds || index.searched()) && index.takesNewMessages()
                    && !index.covers(sequence)) {
                index.add(sequence, queue.propertiesOf(message));
            }
        }
    }

    /** Call directly before a message returns to its position among the ready ones. */
    public void onRequeued(int level, long sequence) {
        for (PropertyIndex index : indexes) {
            if (index.level() == level) {
                index.onRequeued(sequence);
            }
        }
    }

    /** @param selected whether the message may have been taken from the middle of the queue */
    public void onDelivered(QueueEntry entry, boolean selected) {
        deliveries++;
        for (PropertyIndex index : indexes) {
            if (selected && index.level() == ready.level(entry)) {
                index.remove(entry.sequence());
            }
            if (deliveries % DELIVERIES_PER_TRIM == 0) {
                index.trim();
            }
        }
    }

    /** Releases all memory. */
    public void clear() {
        for (PropertyIndex index : indexes) {
            index.clear();
        }
        indexes = NONE;
    }
}
