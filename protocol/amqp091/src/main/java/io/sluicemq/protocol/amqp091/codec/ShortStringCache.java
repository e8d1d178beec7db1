package io.sluicemq.protocol.amqp091.codec;

import java.util.Arrays;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Two fixed-size, direct-mapped caches of {@link ShortString}s, for decoding and for encoding. A hit does not allocate,
 * and a collision costs one conversion. Confined to one event loop.
 */
public final class ShortStringCache {

    private static final int SLOT_BITS = 7;
    private static final int SLOTS = 1 << SLOT_BITS;
    private static final long MIX = 0x9E37_79B9_7F4A_7C15L;
    /** The heap size of the longest ASCII string. */
    private static final int SLOT_BYTES = 600;

    private final IntPredicate mayGrow;
    private ShortString @Nullable [] received;
    private ShortString @Nullable [] sent;

    /** @param mayGrow reserves the bytes of a slot before its first use; if it returns false, the slot stays empty */
    public ShortStringCache(IntPredicate mayGrow) {
        this.mayGrow = mayGrow;
    }

    /** @throws ProtocolFaultException 502 if {@code bytes[from, from + length)} is not valid UTF-8 */
    ShortString decode(byte[] bytes, int from, int length) {
        if (length == 0) {
            return ShortString.EMPTY;
        }
        if (received == null) {
            received = new ShortString[SLOTS];
        }
        int slot = slot(bytes, from, length);
        ShortString known = received[slot];
        if (known != null && Arrays.equals(known.wire(), 1, known.wire().length, bytes, from, from + length)) {
            return known;
        }
        String text = Utf8.decode(bytes, from, from + length);
        if (text == null) {
            throw ProtocolFaultException.syntax("short string is not UTF-8");
        }
        ShortString fresh = new ShortString(text, ShortString.prefixed(bytes, from, length));
        if (known != null || mayGrow.test(SLOT_BYTES)) {
            received[slot] = fresh;
        }
        return fresh;
    }

    /** @throws IllegalArgumentException if {@code value} exceeds 255 UTF-8 bytes */
    public ShortString of(String value) {
        if (value.isEmpty()) {
            return ShortString.EMPTY;
        }
        if (sent == null) {
            sent = new ShortString[SLOTS];
        }
        int hash = value.hashCode();
        int slot = (hash ^ hash >>> 16 ^ hash >>> 8) & SLOTS - 1;
        ShortString known = sent[slot];
        if (known != null && known.value().equals(value)) {
            return known;
        }
        ShortString fresh = ShortString.of(value);
        if (known != null || mayGrow.test(SLOT_BYTES)) {
            sent[slot] = fresh;
        }
        return fresh;
    }

    private static int slot(byte[] bytes, int from, int length) {
        long hash = length;
        int i = from;
        int end = from + length;
        for (; i <= end - Long.BYTES; i += Long.BYTES) {
            hash = (hash ^ (long) Utf8.LONGS.get(bytes, i)) * MIX;
            hash ^= hash >>> 32;
        }
        if (i < end) {
            long tail = 0;
            for (; i < end; i++) {
                tail = tail << 8 | bytes[i] & 0xFF;
            }
            hash = (hash ^ tail) * MIX;
        }
        return (int) (hash >>> Long.SIZE - SLOT_BITS);
    }
}
