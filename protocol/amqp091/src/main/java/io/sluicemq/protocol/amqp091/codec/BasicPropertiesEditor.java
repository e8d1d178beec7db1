package io.sluicemq.protocol.amqp091.codec;

import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Builds a modified copy of {@link BasicProperties}, preserving the bytes and order of everything unchanged. Setting a
 * header replaces its first occurrence and removes duplicates, or appends it. Single use; not thread-safe.
 */
public final class BasicPropertiesEditor {

    private static final BasicProperty[] PROPERTIES = BasicProperty.values();
    private static final Object REMOVED = new Object();

    private final BasicProperties original;
    private final byte[] @Nullable [] replaced = new byte[PROPERTIES.length][];
    private final Map<String, @Nullable Object> headers = new LinkedHashMap<>();
    private int flags;

    BasicPropertiesEditor(BasicProperties original) {
        this.original = original;
        this.flags = original.flags();
    }

    /**
     * Sets a short string property.
     *
     * @throws IllegalArgumentException if the property has another type or the value exceeds 255 bytes
     */
    public BasicPropertiesEditor set(BasicProperty property, String value) {
        require(property.kind == BasicProperty.Kind.SHORT_STRING, property);
        return replace(property, ShortString.encode(value));
    }

    /**
     * Sets the delivery mode or priority (0 to 255), or the timestamp (epoch seconds).
     *
     * @throws IllegalArgumentException if the property has another type or the value is out of range
     */
    public BasicPropertiesEditor set(BasicProperty property, long value) {
        if (property.kind == BasicProperty.Kind.TIMESTAMP) {
            byte[] bytes = new byte[Long.BYTES];
            Utf8.LONGS.set(bytes, 0, value);
            return replace(property, bytes);
        }
        require(property.kind == BasicProperty.Kind.OCTET && value >= 0 && value <= 0xFF, property);
        return replace(property, new byte[] {(byte) value});
    }

    /** Removes a property. Removing {@link BasicProperty#HEADERS} also discards headers set on this editor. */
    public BasicPropertiesEditor remove(BasicProperty property) {
        if (property == BasicProperty.HEADERS) {
            headers.clear();
        }
        replaced[property.ordinal()] = null;
        flags &= ~property.flag;
        return this;
    }

    /** Sets a header to any {@link FieldTable} value; null is encoded as void. */
    public BasicPropertiesEditor setHeader(String name, @Nullable Object value) {
        headers.put(name, value);
        return this;
    }

    /** Removes every occurrence of a header. */
    public BasicPropertiesEditor removeHeader(String name) {
        headers.put(name, REMOVED);
        return this;
    }

    private BasicPropertiesEditor replace(BasicProperty property, byte[] bytes) {
        replaced[property.ordinal()] = bytes;
        flags |= property.flag;
        return this;
    }

    private static void require(boolean condition, BasicProperty property) {
        if (!condition) {
            throw new IllegalArgumentException("invalid value for message property " + property);
        }
    }

    /**
     * Builds the properties. An existing header table is kept even if it has become empty.
     *
     * @throws IllegalArgumentException if a header cannot be encoded; see {@link FieldTable#write}
     */
    public BasicProperties build() {
        boolean keepsTable = (flags & BasicProperty.HEADERS.flag) != 0;
        if (!keepsTable && Collections.frequency(headers.values(), REMOVED) < headers.size()) {
            flags |= BasicProperty.HEADERS.flag;
        }
        ByteBuf out = Unpooled.buffer(original.length() + 64);
        out.writeShort(flags);
        int at = 2;
        for (BasicProperty property : PROPERTIES) {
            int from = at;
            if (original.has(property)) {
                at = original.endOf(property, from);
            }
            if ((flags & property.flag) == 0) {
                continue;
            }
            byte[] replacement = replaced[property.ordinal()];
            if (replacement != null) {
                out.writeBytes(replacement);
            } else if (property == BasicProperty.HEADERS && !headers.isEmpty()) {
                writeHeaders(out, keepsTable ? from + Integer.BYTES : at, at);
            } else {
                out.writeBytes(original.bytes(), from, at - from);
            }
        }
        byte[] bytes = new byte[out.readableBytes()];
        out.readBytes(bytes);
        return BasicProperties.of(bytes);
    }

    /** Writes the original entries in [from, end) with edits applied, followed by the new entries. */
    private void writeHeaders(ByteBuf out, int from, int end) {
        byte[] bytes = original.bytes();
        Map<String, @Nullable Object> left = from == end ? headers : new LinkedHashMap<>(headers);
        int lengthAt = out.writerIndex();
        out.writeInt(0);
        int at = from;
        while (at < end) {
            int nameEnd = FieldTable.shortStringEnd(bytes, at, end);
            int valueEnd = FieldTable.valueEnd(bytes, nameEnd, end);
            String name = requireNonNull(Utf8.decode(bytes, at + 1, nameEnd));
            if (!headers.containsKey(name)) {
                out.writeBytes(bytes, at, valueEnd - at);
            } else if (left.containsKey(name)) {
                writeHeader(out, name, left.remove(name));
            }
            at = valueEnd;
        }
        left.forEach((name, value) -> writeHeader(out, name, value));
        out.setInt(lengthAt, out.writerIndex() - lengthAt - Integer.BYTES);
    }

    private static void writeHeader(ByteBuf out, String name, @Nullable Object value) {
        if (value != REMOVED) {
            FieldTable.writeName(out, name);
            FieldTable.writeValue(out, value, 1);
        }
    }
}
