package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.pending.QueueState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Consecutive paged messages of one priority level, and the read of those that are not pinned in memory. */
@LoopOwned
public abstract class PagedBatch {

    private final int level;
    private final long[] sequences;
    private final long[] locations;
    /** Not known before the read starts, if an index block must be loaded first. */
    private int count;
    /** The journal positions of the messages that must be read. */
    private long[] positions = {};
    private final List<Message> messages = new ArrayList<>();
    private final QueueState source;
    private final @Nullable PagedIndex index;
    private final long firstSequence;
    private final long maxBytes;

    /** Selects messages from the sequence number {@code from} on, as {@link PagedIndex#peek} does. */
    protected PagedBatch(QueueState source, int level, long from, int maxMessages, long maxBytes) {
        this.source = source;
        this.level = level;
        this.index = source.ready().findPaged(level);
        this.firstSequence = from;
        this.maxBytes = maxBytes;
        this.sequences = new long[Math.clamp(index == null ? 0 : index.size(), 1, maxMessages)];
        this.locations = new long[sequences.length];
    }

    public final int level() {
        return level;
    }

    protected final long[] sequences() {
        return sequences;
    }

    protected final long[] locations() {
        return locations;
    }

    protected final int count() {
        return count;
    }

    protected final long[] positions() {
        return positions;
    }

    protected final List<Message> messages() {
        return messages;
    }

    /** Reports how many messages were read; {@code failure} is why the next was not, or null. */
    protected abstract void onComplete(int read, @Nullable IOException failure);

    /** Precedes {@link #onComplete} if the batch is empty because an index block could not be read. */
    protected abstract void onIndexUnreadable();

    public final boolean isEmpty() {
        return index == null || index.firstFrom(firstSequence) == Long.MAX_VALUE;
    }

    /** Starts the read. A batch that needs no read completes in a later task. */
    public final void start() {
        if (index == null || index != source.ready().findPaged(level)) {
            source.loop().execute(() -> onComplete(0, null)); // purged
        } else if (index.isStoredFrom(firstSequence)) {
            index.load(firstSequence, loaded -> {
                if (loaded) {
                    start();
                } else {
                    onIndexUnreadable();
                    onComplete(0, null);
                }
            });
        } else {
            read(index);
        }
    }

    private void read(PagedIndex entries) {
        count = entries.peek(firstSequence, sequences.length, maxBytes, sequences, locations);
        positions = new long[count];
        int toRead = 0;
        for (int i = 0; i < count; i++) {
            if (locations[i] != PagedIndex.IN_MEMORY) {
                positions[toRead++] = PagedIndex.position(locations[i]);
            }
        }
        PagedIndex.Range range = new PagedIndex.Range(firstSequence, count == 0 ? firstSequence : sequences[count - 1]);
        entries.hold(range);
        QueueJournal.MessageReadCallback callback = new QueueJournal.MessageReadCallback() {
            @Override
            public void onMessage(Message message) {
                messages.add(message);
            }

            @Override
            public void onComplete(int read, @Nullable IOException failure) {
                entries.release(range);
                PagedBatch.this.onComplete(read, failure);
            }
        };
        if (toRead == 0) {
            source.loop().execute(() -> callback.onComplete(0, null));
        } else {
            source.journal().read(positions, toRead, entries.bytesToRead(sequences[0], range.last()), callback);
        }
    }
}
