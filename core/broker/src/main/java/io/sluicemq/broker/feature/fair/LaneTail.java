package io.sluicemq.broker.feature.fair;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.NumberCodec;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.function.LongConsumer;

/**
 * The messages of a lane after its first: ascending sequence numbers, each with the second in which the message was
 * published. An entry is the difference from its predecessor, and usually takes one or two bytes.
 *
 * <pre>
 *  entry = gap &lt;&lt; 1 | hasTime (varint) [change of the second (zigzag)]
 * </pre>
 */
@LoopOwned
final class LaneTail {
    private static final int OBJECT_BYTES = 200;
    private static final int SMALLEST_BLOCK_BYTES = 128;
    private static final int LARGEST_BLOCK_BYTES = 4096;
    private static final byte[] EMPTY = {};

    private static final class Cursor {
        byte[] bytes = EMPTY;
        int offset;
        int end;
        long sequence;
        long second;

        void open(byte[] next, int from, int to) {
            bytes = next;
            offset = from;
            end = to;
        }

        void advance() {
            long first = varint();
            sequence += first >>> 1;
            second += (first & 1) == 0 ? 0 : NumberCodec.unzigzag(varint());
        }

        private long varint() {
            long value = 0;
            for (int shift = 0;; shift += 7) {
                byte next = bytes[offset++];
                value |= (next & 0x7FL) << shift;
                if (next >= 0) {
                    return value;
                }
            }
        }

        /** Reports up to {@code max} entries of a range, and returns how many more are wanted. */
        int report(byte[] next, int from, int to, int max, LongConsumer out) {
            open(next, from, to);
            int wanted = max;
            for (; wanted > 0 && offset < end; wanted--) {
                advance();
                out.accept(sequence);
            }
            return wanted;
        }
    }

    private final LaneBlockStore store;
    private final Runnable onLoaded;
    private final Cursor front = new Cursor();
    private final ArrayDeque<LaneBlockStore.Block> middle = new ArrayDeque<>(0);
    private byte[] back = EMPTY;
    private int backLength;
    private long lastSequence;
    private long lastSecond;
    private int size;

    /** @param onLoaded runs when {@link #tryAdvance} may succeed again */
    LaneTail(LaneBlockStore store, Runnable onLoaded) {
        this.store = store;
        this.onLoaded = onLoaded;
        store.memory().add(OBJECT_BYTES);
    }

    boolean isEmpty() {
        return size == 0;
    }

    /** Returns the sequence number that was added last, or 0. */
    long lastSequence() {
        return lastSequence;
    }

    void add(long sequence, long second) {
        put((sequence - lastSequence) << 1 | (second == lastSecond ? 0 : 1));
        if (second != lastSecond) {
            put(NumberCodec.zigzag(second - lastSecond));
        }
        lastSequence = sequence;
        lastSecond = second;
        size++;
        // Blocks grow with the lane, so that their references take about as much memory as its two ends.
        if (backLength >= Math.clamp(32L * middle.size(), SMALLEST_BLOCK_BYTES, LARGEST_BLOCK_BYTES)) {
            middle.add(store.add(Arrays.copyOf(back, backLength)));
            backLength = 0;
        }
    }

    private void put(long value) {
        if (back.length - backLength < NumberCodec.MAX_VARINT_BYTES) {
            int growth = Math.max(24, back.length / 4);
            back = Arrays.copyOf(back, back.length + growth);
            store.memory().add(growth);
        }
        long rest = value;
        for (; rest >>> 7 != 0; rest >>>= 7) {
            back[backLength++] = (byte) (rest | 0x80);
        }
        back[backLength++] = (byte) rest;
    }

    /** Removes the first entry, which {@link #sequence} and {@link #second} then describe; false if it must be read. */
    boolean tryAdvance() {
        if (front.offset == front.end && !tryRefill()) {
            return false;
        }
        front.advance();
        size--;
        if (front.end - front.offset < SMALLEST_BLOCK_BYTES && !middle.isEmpty()) {
            store.request(middle.element(), onLoaded);
        }
        return true;
    }

    private boolean tryRefill() {
        byte[] used = front.bytes;
        if (middle.isEmpty()) {
            front.open(back, 0, backLength);
            back = used;
            backLength = 0;
            return true;
        }
        store.request(middle.element(), onLoaded);
        if (middle.element().content() == null) {
            return false;
        }
        byte[] next = store.take(middle.remove());
        front.open(next, 0, next.length);
        store.memory().add(next.length - used.length);
        return true;
    }

    long sequence() {
        return front.sequence;
    }

    long second() {
        return front.second;
    }

    /** Reports up to {@code max} of the first sequence numbers, as far as they are in memory. */
    void peek(int max, LongConsumer out) {
        Cursor cursor = new Cursor();
        cursor.sequence = front.sequence;
        int wanted = cursor.report(front.bytes, front.offset, front.end, max, out);
        for (LaneBlockStore.Block each : middle) {
            if (wanted <= 0 || !(each.content() instanceof byte[] content)) {
                return;
            }
            wanted = cursor.report(content, 0, content.length, wanted, out);
        }
        cursor.report(back, 0, backLength, wanted, out);
    }

    /** Releases the memory of an empty tail. */
    void close() {
        store.memory().add(-OBJECT_BYTES - front.bytes.length - back.length);
    }
}
