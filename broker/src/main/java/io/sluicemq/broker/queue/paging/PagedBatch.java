package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayList;
import java.util.List;

/** Consecutive paged messages of one priority level, and the read of those that are not pinned in memory. */
@LoopOwned
public abstract class PagedBatch implements QueueJournal.MessageReadCallback {

    public final int level;
    protected final long[] sequences;
    protected final long[] locations;
    protected final int count;
    /** The journal positions of the messages that must be read. */
    protected final long[] positions;
    protected final List<Message> messages = new ArrayList<>();
    private final QueueState source;

    /** Selects messages from the sequence number {@code from} on, as {@link PagedIndex#peek} does. */
    protected PagedBatch(QueueState source, int level, long from, int maxMessages, long maxBytes) {
        this.source = source;
        this.level = level;
        this.sequences = new long[maxMessages];
        this.locations = new long[maxMessages];
        PagedIndex index = source.ready.findPaged(level);
        this.count = index == null ? 0 : index.peek(from, maxMessages, maxBytes, sequences, locations);
        this.positions = new long[count];
    }

    public final boolean isEmpty() {
        return count == 0;
    }

    /** Starts the read. A batch that needs no read completes in a later task. */
    public final void start() {
        int toRead = 0;
        for (int i = 0; i < count; i++) {
            if (locations[i] != PagedIndex.IN_MEMORY) {
                positions[toRead++] = PagedIndex.position(locations[i]);
            }
        }
        if (toRead == 0) {
            source.loop().execute(() -> onComplete(0, null));
        } else {
            long bytes = source.ready.paged(level).bytesToRead(sequences[0], sequences[count - 1]);
            source.journal.read(positions, toRead, bytes, this);
        }
    }

    @Override
    public final void onMessage(Message message) {
        messages.add(message);
    }
}
