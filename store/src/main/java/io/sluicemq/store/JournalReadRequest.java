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
        this.retainedBytes = callback.retainedBytes();
        this.types = new int[count];
        this.ends = new int[count];
    }

    int bytes() {
        return size;
    }

    void add(int type, ByteBuffer payload) {
        int length = payload.remaining();
        if (bytes.capacity() - size < length) {
            grow(Math.max(size + length, Math.max(retainedBytes, Math.min(bytes.capacity(), 1 << 20) * 2)));
        }
        bytes.put(size, payload, payload.position(), length);
        payload.position(payload.limit());
        size += length;
        types[read] = type;
        ends[read++] = size;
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
