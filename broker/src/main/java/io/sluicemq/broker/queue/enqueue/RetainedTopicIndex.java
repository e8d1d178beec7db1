package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.ResumableSession.Subscription;
import io.sluicemq.api.session.RetainedMessages.Batch;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.RefCount;
import io.sluicemq.base.SharedBudget.Share;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.queue.context.RetainedTopics;
import io.sluicemq.broker.queue.enqueue.LastValueIndex.Value;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The sorted topics of the queue of retained messages, which count as topology memory, and the open snapshots.
 *
 * <p>A subscriber receives each message of a topic once: in its snapshot or in its queue. When a message that was also
 * routed to that queue replaces another, the snapshot pins the replaced one, which stays stored until it is read. An
 * empty message deletes its topic, and stays while the topic has pins, so that recovery does not restore them. A
 * message that expires cannot stay, so it removes the pinned ones, and their snapshots omit the topic.
 */
@LoopOwned
public final class RetainedTopicIndex implements RetainedTopics {
    /** The heap size of a topic or a pin, without the name. */
    private static final int ENTRY_BYTES = 192;

    private static final String ANY_WILDCARD = "#";

    private record Watch(String queue, String topic) {}

    /** @param value null if the topic had no message */
    private record Pin(@Nullable Value value, RefCount cursors) {}

    final TreeMap<Object, Value> values = new TreeMap<>();

    private final QueueState queue;
    private final QueuePager pager;
    private final LastValueIndex index;
    private final Map<Watch, Set<TopicCursor>> cursors = new HashMap<>(0);
    private final Map<String, List<Pin>> pinsByTopic = new HashMap<>(0);

    /** The bytes that a replacement releases, for each topic that has a message. Producers' loops read it. */
    private final SnapshotRef<io.vavr.collection.HashMap<Object, Integer>> sizes =
            new SnapshotRef<>(io.vavr.collection.HashMap.empty());

    RetainedTopicIndex(QueueState queue, QueuePager pager, LastValueIndex index) {
        this.queue = queue;
        this.pager = pager;
        this.index = index;
    }

    private Share memory() {
        return queue.services.topologyMemory();
    }

    private void charge(Object topic, int entries) {
        memory().acquire(entries * (ENTRY_BYTES + 2L * topic.toString().length()));
    }

    private @Nullable BrokerError checkMemory(int reserveDivisor) {
        long limit = memory().limit() - memory().limit() / reserveDivisor; // the rest is left for definitions
        return memory().used() < limit
                ? null
                : new BrokerError.LimitReached("bytes of topology memory", queue.name(), queue.account().virtualHost(),
                        limit);
    }

    @Override
    public @Nullable BrokerError checkCapacity(Message message) {
        return message.bodyBytes() == 0 || replacedBytes(message.routingKey()) >= 0 ? null : checkMemory(4);
    }

    @Override
    public boolean mayExceedLimit(String topic, Message message, boolean liveCopy) {
        return message.bodyBytes() == 0
                ? replacedBytes(topic) >= 0
                : !liveCopy && replacedBytes(topic) >= message.sizeBytes();
    }

    private int replacedBytes(String topic) {
        return sizes.get().getOrElse(topic, -1);
    }

    void onKeysChanged(Object topic, int entries) {
        charge(topic, entries);
        sizes.publish(sizes.get().remove(topic));
    }

    /** Records the new message of a topic. Returns whether a snapshot has pinned its predecessor. */
    boolean onReplaced(Message message, @Nullable Value replaced) {
        String topic = message.routingKey();
        boolean expires = message.ttlMillis() != Message.NO_TTL;
        // The index does not notice at once that a message has expired and released its capacity.
        int bytes = expires ? 0 : message.sizeBytes();
        sizes.publish(message.bodyBytes() == 0 ? sizes.get().remove(topic) : sizes.get().put(topic, bytes));
        Stream<String> queues = message.holders() instanceof Recipients all ? all.takeQueueNames() : Stream.empty();
        if (cursors.isEmpty()) {
            return false;
        }
        if (expires) {
            pinsByTopic.getOrDefault(topic, List.of()).forEach(pin -> index.remove(pin.value));
        }
        List<TopicCursor> affected = queues
                .flatMap(name -> Stream.of(new Watch(name, topic), new Watch(name, ANY_WILDCARD)))
                .flatMap(watch -> cursors.getOrDefault(watch, Set.of()).stream())
                .filter(cursor -> cursor.needs(topic))
                .distinct()
                .toList();
        if (affected.isEmpty()) {
            return false;
        } else if (checkMemory(8) instanceof BrokerError error) {
            affected.forEach(cursor -> cursor.failure = error);
            return false;
        }
        Pin pin = new Pin(replaced, new RefCount(affected.size()));
        affected.forEach(cursor -> cursor.pins.put(topic, pin));
        pinsByTopic.computeIfAbsent(topic, _ -> new ArrayList<>(1)).add(pin);
        charge(topic, affected.size());
        return !expires;
    }

    void removeIfDeleted(String topic) {
        if (replacedBytes(topic) < 0 && !pinsByTopic.containsKey(topic)
                && values.remove(topic) instanceof Value empty) {
            charge(topic, -1);
            index.remove(empty);
        }
    }

    private void unpin(Map<String, Pin> pins) {
        pins.forEach((topic, pin) -> {
            charge(topic, -1);
            if (pin.cursors.release()) {
                index.remove(pin.value);
                pinsByTopic.computeIfPresent(topic, (_, all) -> all.remove(pin) && all.isEmpty() ? null : all);
                removeIfDeleted(topic);
            }
        });
        pins.clear();
    }

    @Override
    public void open(String subscriber, String bindingKey, String from, Consumer<Cursor> callback) {
        index.whenIndexed(() -> {
            TopicCursor cursor = new TopicCursor(subscriber, bindingKey, from);
            cursors.computeIfAbsent(cursor.watch, _ -> new LinkedHashSet<>(2)).add(cursor);
            callback.accept(cursor);
        });
    }

    final class TopicCursor implements Cursor {
        final String key;

        /** The start of all matching topics. The key "a.#" also matches "a", so it omits the dot. */
        final String prefix;

        String from;

        private final Watch watch;
        private final TreeMap<String, Pin> pins = new TreeMap<>();
        private Set<String> inBacklog = Set.of();
        private @Nullable BrokerError failure;

        private TopicCursor(String subscriber, String key, String from) {
            this.key = key;
            this.prefix = key.replaceFirst("(?s)(^|\\.)[*#](\\..*)?\\z", "");
            this.from = from.isEmpty() ? prefix : from;
            this.watch = new Watch(subscriber, prefix.equals(key) ? key : ANY_WILDCARD);
        }

        @Override
        public void start() {
            inBacklog = Set.copyOf(pins.keySet());
        }

        private boolean needs(String topic) {
            return topic.compareTo(from) >= 0 && !pins.containsKey(topic) && Subscription.matches(key, topic);
        }

        /** Returns the snapshot's message of a topic, or null. */
        @Nullable
        Value valueOf(String topic, Value latest) {
            if (inBacklog.contains(topic) || !Subscription.matches(key, topic)) {
                return null;
            }
            return pins.get(topic) instanceof Pin pin ? pin.value : latest;
        }

        @Override
        public void read(Callback<Batch> callback) {
            index.whenIndexed(() -> {
                if (!Callback.rejectIf(failure, callback)) {
                    new RetainedSearch(queue, pager, batch -> onRead(batch, callback)).start(values, this);
                }
            });
        }

        private void onRead(Batch batch, Callback<Batch> callback) {
            if (batch.next() instanceof String next) {
                from = next;
                unpin(pins.headMap(next));
            } else {
                close();
            }
            callback.onSuccess(batch);
        }

        @Override
        public void close() {
            cursors.computeIfPresent(watch, (_, all) -> all.remove(this) && all.isEmpty() ? null : all);
            unpin(pins);
        }
    }
}
