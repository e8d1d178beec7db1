package io.sluicemq.broker.journal.body;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.BodyReader;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.JournalBody;
import io.sluicemq.broker.journal.JournalReadScheduler;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.store.ChunkSequence;
import io.sluicemq.store.CorruptJournalException;
import io.sluicemq.store.JournalReadCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads a body from the journal, at most one batch of chunks ahead of its caller. */
@LoopOwned
final class JournalChunkReader implements BodyReader {

    private static final Logger LOG = LoggerFactory.getLogger(JournalChunkReader.class);

    private static final int BATCH_BYTES = 256 << 10;

    private final ChunkReadScheduler scheduler;
    private final String virtualHost;
    private final JournalBody body;
    private final ChunkSequence sequence;
    private final Listener listener;
    /** The bytes from {@link #offset} on. Each counts in full until it is used up. */
    private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>(4);
    private int offset;
    /** The offset after the buffers. */
    private int bufferedEnd;
    private int heldBytes;
    private boolean retained;
    private boolean fetching;
    /** Whether the caller awaits an event. */
    private boolean waiting;
    private boolean closed;

    JournalChunkReader(ChunkReadScheduler scheduler, String virtualHost, JournalBody body, Listener listener) {
        this.scheduler = scheduler;
        this.virtualHost = virtualHost;
        this.body = body;
        this.sequence = body.sequence();
        this.listener = listener;
        this.retained = body.retain();
    }

    @Override
    public @Nullable ByteBuffer read(int maxBytes) {
        if (remaining() == 0 || closed) {
            throw new IllegalStateException("the body has been read completely, or its reader is closed");
        }
        ByteBuffer first = buffers.peek();
        if (first == null) {
            waiting = true;
            fetch();
            return null;
        }
        ByteBuffer piece = first.slice(first.position(), Math.min(maxBytes, first.remaining()));
        first.position(first.position() + piece.remaining());
        offset += piece.remaining();
        if (bufferedEnd - offset < BATCH_BYTES && bufferedEnd < body.length() && scheduler.allowsReadAhead()) {
            fetch();
        }
        if (!first.hasRemaining()) {
            hold(-buffers.remove().capacity());
        }
        return piece;
    }

    @Override
    public @Nullable ByteBuffer readToCopy(int maxBytes) {
        if (retained && remaining() > 0 && buffers.isEmpty() && !fetching && sequence.corruption() == null) {
            int index = sequence.indexOf(offset);
            ByteBuffer piece = scheduler.copyBuffer(Math.min(maxBytes, sequence.offset(index + 1) - offset));
            if (scheduler.journal().tryCopyChunk(sequence.position(index), offset - sequence.offset(index), piece)) {
                offset += piece.remaining();
                bufferedEnd = offset;
                return piece;
            }
        }
        return read(maxBytes);
    }

    private void hold(int deltaBytes) {
        heldBytes += deltaBytes;
        scheduler.onBuffered(this, deltaBytes, heldBytes);
    }

    private void fetch() {
        if (!fetching) {
            fetching = true;
            long position = canRead() ? sequence.position(sequence.indexOf(bufferedEnd)) : 0;
            scheduler.reads().request(virtualHost, this, position, Math.min(BATCH_BYTES, body.length() - bufferedEnd),
                    this::startRead);
        }
    }

    private boolean canRead() {
        return retained && sequence.corruption() == null && bufferedEnd < body.length();
    }

    private void startRead(JournalReadScheduler.Turn turn) {
        if (!canRead()) {
            IOException failure = retained ? sequence.corruption() : new IOException("the message has been removed");
            scheduler.loop().execute(() -> onFetched(failure));
            return;
        }
        int first = sequence.indexOf(bufferedEnd);
        int end = first + 1;
        int maxBytes = scheduler.allowsReadAhead() ? BATCH_BYTES : 0;
        while (end < sequence.count() && sequence.offset(end + 1) - sequence.offset(first) <= maxBytes) {
            end++;
        }
        Batch batch = new Batch(first, end);
        turn.read(batch.positions, end - first, batch);
    }

    private final class Batch implements JournalReadCallback {

        final long[] positions;
        private final int first;
        private final List<ByteBuffer> chunks = new ArrayList<>(4);
        private @Nullable IOException mismatch;

        Batch(int first, int end) {
            this.first = first;
            this.positions = new long[end - first];
            Arrays.setAll(positions, i -> sequence.position(first + i));
        }

        @Override
        public int retainedBytes() {
            return sequence.offset(first + positions.length) - sequence.offset(first)
                    + positions.length * ChunkSequence.PREFIX_BYTES;
        }

        @Override
        public void onRecord(long position, int type, ByteBuffer payload) {
            if (mismatch != null) {
                return;
            }
            if (type == JournalRecordType.CHUNK && sequence.skipPrefix(first + chunks.size(), payload)) {
                chunks.add(payload.slice());
            } else {
                mismatch = scheduler.journal().corruptionAt(position, "the record is not the expected chunk");
            }
        }

        @Override
        public void onComplete(int records, @Nullable IOException failure) {
            int before = heldBytes;
            for (int i = 0; i < chunks.size() && !closed; i++) {
                // The caller may have moved, or lost its buffers, since the read started.
                int skip = bufferedEnd - sequence.offset(first + i);
                ByteBuffer chunk = chunks.get(i);
                if (skip >= 0 && skip < chunk.remaining()) {
                    buffers.add(chunk.position(skip));
                    bufferedEnd += chunk.remaining();
                    heldBytes += chunk.capacity();
                }
            }
            scheduler.onBuffered(JournalChunkReader.this, heldBytes - before, heldBytes);
            // A later chunk fails again when it is the first of a read, and a moved one is read at its new position.
            boolean failed = chunks.isEmpty() && sequence.position(first) == positions[0];
            onFetched(!failed ? null : mismatch != null ? mismatch : failure);
        }
    }

    private void onFetched(@Nullable IOException failure) {
        fetching = false;
        if (failure instanceof CorruptJournalException corruption) {
            sequence.markCorrupt(corruption);
        }
        if (closed || !waiting) {
            return;
        }
        if (failure != null && buffers.isEmpty()) {
            waiting = false;
            LogEvent.BODY_UNREADABLE.log(LOG, scheduler.failures(), scheduler.loop().nanoTime(),
                    "Failed to read a message body from the journal. Cause: {}", failure.toString());
            listener.onFailed(new BrokerError.Unavailable("cannot read the message body from the journal"));
        } else if (buffers.isEmpty() && remaining() > 0) {
            fetch();
        } else {
            waiting = false;
            listener.onReadable();
        }
    }

    void dropBuffers() {
        buffers.clear();
        bufferedEnd = offset;
        hold(-heldBytes);
    }

    @Override
    public int remaining() {
        return body.length() - offset;
    }

    @Override
    public void seek(int to) {
        if (Objects.checkIndex(to, body.length() + 1) != offset) {
            offset = to;
            dropBuffers();
        }
    }

    @Override
    public void close() {
        closed = true;
        scheduler.reads().cancel(virtualHost, this);
        if (retained) {
            retained = false;
            body.release();
        }
        dropBuffers();
    }
}
