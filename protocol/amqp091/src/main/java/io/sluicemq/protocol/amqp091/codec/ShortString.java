package io.sluicemq.protocol.amqp091.codec;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** An immutable shortstr (spec §4.2.5.3) that keeps both text and wire form, to avoid repeated conversion. */
public final class ShortString {

    /** The maximum length in UTF-8 bytes. */
    public static final int MAX_BYTES = 255;

    public static final ShortString EMPTY = new ShortString("", new byte[1]);

    private final String value;
    private final byte[] wire;

    /** {@code wire} must be the length octet followed by the UTF-8 bytes of {@code value}. */
    ShortString(String value, byte[] wire) {
        this.value = value;
        this.wire = wire;
    }

    /** @throws IllegalArgumentException if {@code value} has more than {@link #MAX_BYTES} bytes of UTF-8 */
    public static ShortString of(String value) {
        return value.isEmpty() ? EMPTY : new ShortString(value, encode(value));
    }

    /** Returns the wire form; throws like {@link #of}. */
    static byte[] encode(String value) {
        byte[] utf8 = value.getBytes(StandardCharsets.UTF_8);
        if (utf8.length > MAX_BYTES) {
            throw new IllegalArgumentException("short string exceeds 255 bytes: " + utf8.length);
        }
        return prefixed(utf8, 0, utf8.length);
    }

    static byte[] prefixed(byte[] utf8, int from, int length) {
        byte[] wire = new byte[1 + length];
        wire[0] = (byte) length;
        System.arraycopy(utf8, from, wire, 1, length);
        return wire;
    }

    public String value() {
        return value;
    }

    /** Returns the length octet and UTF-8 bytes. The array is shared and must not be modified. */
    public byte[] wire() {
        return wire;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other == this || other instanceof ShortString that && value.equals(that.value);
    }

    @Override
    public int hashCode() {
        return value.hashCode();
    }

    @Override
    public String toString() {
        return value;
    }
}
