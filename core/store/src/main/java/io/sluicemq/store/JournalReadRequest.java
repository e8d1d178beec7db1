package io.sluicemq.store;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * A batch of reads, filled by a reader thread and then handed to the requesting loop. Large batches are buffered
 * off-heap, so that the heap need not hold two copies of a large message.
 */
final class JournalReadRequest implements Runnable {

    private static final int MAX_HEAP_BYTES = 4 << 20;

    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    final JournalClient client;
    final long[] positions;
    final int from;
    final int count;
    final @Nullable OmittedRange omitted;
    final boolean mirrored;
    private final JournalReadCallback callback;

    private final int retainedBytes;
    private final int[] types;
    private final int[] ends;
    private ByteBuffer bytes = EMPTY;
    /** Owns {@link #bytes} if they are off-heap. */
    private @Nullable Arena arena;
    private int size;
    private int read;
    private @Nullable IOException failure;

    JournalReadRequest(JournalClient client, long[] positions, int from, int count, JournalReadCallback callback) {
        this.client = client;
        this.positions = positions;
        this.from = from;
        this.count = count;
        this.callback = callback;
        this.omitted = callback.omittedRange();
        this.mirrored = callback.isMirrored();
        this.retainedBytes = callback.retainedBytes();
        this.types = new int[count];
        this.ends = new int[count];
    }

    int bytes() {
        return size;
    }

    /** Returns the length of the omitted range of a payload, or 0 if the payload cannot have one. */
    int omittedBytes(ByteBuffer prefix, int payloadBytes) {
        if (omitted == null || prefix.remaining() < omitted.offset()) {
            return 0;
        }
        int length = omitted.length(prefix);
        return length <= payloadBytes - omitted.offset() ? length : 0;
    }

    /** Returns how many records have been read. */
    int records() {
        return read;
    }

    void add(int type, ByteBuffer payload) {
        int skipped = omittedBytes(payload, payload.remaining());
        if (omitted != null && skipped > 0) {
            append(payload.slice(payload.position(), omitted.offset()));
            payload.position(payload.position() + omitted.offset() + skipped);
        }
        complete(type, payload);
    }

    /** Adds the parts of a payload that precede and follow its omitted range. */
    void add(int type, ByteBuffer before, ByteBuffer after) {
        append(before);
        complete(type, after);
    }

    private void complete(int type, ByteBuffer rest) {
        append(rest);
        types[read] = type;
        ends[read++] = size;
    }

    private void append(ByteBuffer payload) {
        int length = payload.remaining();
        if (bytes.capacity() - size < length) {
            grow(Math.max(size + length, Math.max(retainedBytes, Math.min(bytes.capacity(), 1 << 20) * 2)));
        }
        bytes.put(size, payload, payload.position(), length);
        size += length;
    }

    @SuppressWarnings("MustBeClosedChecker") // the arena is closed by the next growth or after the callback
    private void grow(int capacity) {
        Arena before = arena;
        ByteBuffer larger;
        if (capacity > MAX_HEAP_BYTES) {
            arena = Arena.ofShared();
            larger = arena.allocate(capacity).asByteBuffer();
        } else {
            larger = ByteBuffer.allocate(capacity);
        }
        larger.put(0, bytes, 0, size);
        bytes = larger;
        if (before != null) {
            before.close();
        }
    }

    void fail(IOException reason) {
        failure = reason;
    }

    void send() {
        client.loop().execute(this);
    }

    @Override
    public void run() {
        client.readDone();
        try {
            ByteBuffer view = bytes.duplicate().order(ByteOrder.LITTLE_ENDIAN);
            for (int i = 0; i < read; i++) {
                view.limit(ends[i]).position(i == 0 ? 0 : ends[i - 1]);
                callback.onRecord(positions[from + i], types[i], view);
            }
        } finally {
            bytes = EMPTY;
            if (arena != null) {
                arena.close();
            }
        }
        callback.onComplete(read, failure);
    }
}
