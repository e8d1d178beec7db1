package io.sluicemq.broker.feature.mqttsession;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.RetainedMessages.Batch;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.QueueCoordinator;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.enqueue.LastValueIndex;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads one batch of the retained messages that match a binding key. The messages stay in their queue. */
@LoopOwned
final class RetainedSearch implements QueueJournal.MessageReadCallback {
    private static final int MAX_TOPICS = 2048;
    /** A longer topic counts as several. */
    private static final int CHARS_PER_TOPIC = 256;
    private static final long TOPIC_COST = 64;
    private static final int MAX_BYTES = 32 << 10;

    private record Paged(String topic, long sequence, long position) {}

    private final QueueCoordinator queue;
    private final Consumer<Batch> callback;
    private final List<Message> messages = new ArrayList<>();
    private final List<Paged> paged = new ArrayList<>();
    private @Nullable String next;

    RetainedSearch(QueueCoordinator queue, Consumer<Batch> callback) {
        this.queue = queue;
        this.callback = callback;
    }

    /** Estimates the work of one batch, in bytes examined. */
    static long cost(int topics, String key) {
        return Math.min(topics, MAX_TOPICS) * (TOPIC_COST + 2L * key.length());
    }

    void start(TreeMap<Object, LastValueIndex.Value> topics, RetainedTopicIndex.TopicCursor cursor) {
        long bytes = 0;
        long examined = 0;
        for (Map.Entry<Object, LastValueIndex.Value> entry : topics.tailMap(cursor.from).entrySet()) {
            String topic = (String) entry.getKey();
            if (!topic.startsWith(cursor.prefix) || (cursor.prefix.equals(cursor.key) && !topic.equals(cursor.key))) {
                break;
            } else if (examined >= MAX_TOPICS || bytes >= MAX_BYTES) {
                next = topic;
                break;
            } else if (cursor.valueOf(topic, entry.getValue()) instanceof LastValueIndex.Value value) {
                bytes += add(topic, value.sequence());
            }
            examined += 1 + topic.length() / CHARS_PER_TOPIC;
        }
        if (paged.isEmpty()) {
            onComplete(0, null);
        } else {
            queue.journal().read(paged.stream().mapToLong(Paged::position).toArray(), paged.size(), bytes, this);
        }
    }

    /** Returns the memory that the message needs. */
    private long add(String topic, long sequence) {
        PagedIndex index = queue.ready().isPaged(0, sequence) ? queue.ready().paged(0) : null;
        Message message = index != null
                ? index.message(sequence)
                : queue.ready().find(0, sequence) instanceof QueueEntry entry ? entry.queuedMessage() : null;
        if (message != null) {
            onMessage(message);
            return message.memoryBytes();
        } else if (index != null) {
            paged.add(new Paged(topic, sequence, PagedIndex.position(index.location(sequence))));
            return index.bytesToRead(sequence, sequence);
        }
        return 0;
    }

    @Override
    public void onMessage(Message message) {
        // The timestamp may precede or follow a step of the wall clock. The expiry timer is exact in either case.
        long now = Math.min(queue.loop().currentTimeMillis(), queue.clock().millis());
        boolean expired = message.ttlMillis() != Message.NO_TTL
                && message.publishedMillis() + message.ttlMillis() <= now;
        if (!expired && message.bodyBytes() > 0 && (!(message.chunks() instanceof ChunkedBody body) || body.retain())) {
            messages.add(message);
        }
    }

    @Override
    public void onComplete(int read, @Nullable IOException failure) {
        messages.sort(Comparator.comparing(Message::routingKey));
        if (read < paged.size()) {
            // A read also fails if the message was replaced, or moved by compaction. The next batch starts with it.
            Paged unread = paged.get(read);
            next = unread.topic();
            while (!messages.isEmpty() && messages.getLast().routingKey().compareTo(unread.topic()) > 0) {
                messages.removeLast().releaseBody();
            }
            if (failure != null && queue.ready().isPagedAt(0, unread.sequence(), unread.position())) {
                queue.pager().onReadFailed(0, unread.sequence(), failure);
            }
        }
        callback.accept(new Batch(messages, next));
    }
}
