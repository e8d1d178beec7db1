package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An immutable, lazily decoded view of a message's property bytes. May be shared between event loops.
 *
 * <p>The bytes follow the body size in a content header (spec §4.2.6.1): {@code flags(u16) property*}, in the order of
 * {@link BasicProperty}. They are validated once, and each accessor decodes only its own property. String accessors
 * return null if the property is absent. Flag continuation words define no properties, so they are dropped if empty and
 * rejected otherwise.
 */
public final class BasicProperties {

    public static final BasicProperties EMPTY = new BasicProperties(new byte[2], (byte) 0, (byte) 0);

    private static final BasicProperty[] PROPERTIES = BasicProperty.values();
    private static final int CONTINUATION = 1;
    private static final int UNDEFINED = 2;
    private static final int FLAGS = 2;

    private final byte[] bytes;
    private final byte deliveryMode;
    private final byte priority;

    private BasicProperties(byte[] bytes, byte deliveryMode, byte priority) {
        this.bytes = bytes;
        this.deliveryMode = deliveryMode;
        this.priority = priority;
    }

    /**
     * Validates and wraps flags and properties. The caller must not modify the array afterwards.
     *
     * @throws ProtocolFaultException 502 if the bytes are malformed
     */
    public static BasicProperties of(byte[] bytes) {
        if (bytes.length < FLAGS) {
            throw ProtocolFaultException.syntax("content header has no property flags");
        }
        if ((bytes[1] & CONTINUATION) != 0) {
            return of(withoutContinuation(bytes));
        }
        int flags = FieldTable.shortAt(bytes, 0);
        if ((flags & UNDEFINED) != 0) {
            throw undefinedFlag();
        }
        byte deliveryMode = 0;
        byte priority = 0;
        int at = FLAGS;
        for (int rest = flags; rest != 0; rest &= ~Integer.highestOneBit(rest)) {
            BasicProperty property = PROPERTIES[Integer.numberOfLeadingZeros(rest) - Short.SIZE];
            int end = checkedEnd(property, bytes, at);
            if (property == BasicProperty.DELIVERY_MODE) {
                deliveryMode = bytes[at];
            } else if (property == BasicProperty.PRIORITY) {
                priority = bytes[at];
            } else if (property == BasicProperty.HEADERS && FieldTable.validate(bytes, at, end)) {
                return of(withStandardTypes(bytes, at, end));
            }
            at = end;
        }
        if (at != bytes.length) {
            throw ProtocolFaultException.syntax((bytes.length - at) + " unexpected bytes after the last property");
        }
        return new BasicProperties(bytes, deliveryMode, priority);
    }

    private static int checkedEnd(BasicProperty property, byte[] bytes, int at) {
        int end = switch (property.kind) {
            case SHORT_STRING -> FieldTable.shortStringEnd(bytes, at, bytes.length);
            case OCTET -> at + 1;
            case TIMESTAMP -> at + Long.BYTES;
            case TABLE -> FieldTable.blockEnd(bytes, at, bytes.length);
        };
        if (end > bytes.length) {
            throw ProtocolFaultException.syntax("message properties are truncated");
        }
        return end;
    }

    /** Re-encodes the headers, because other clients close their connection on a type that only Qpid defines. */
    private static byte[] withStandardTypes(byte[] bytes, int from, int end) {
        ByteBuf out = Unpooled.buffer(bytes.length).writeBytes(bytes, 0, from);
        FieldTable.write(out, FieldTable.decode(bytes, from, end));
        return ByteBufUtil.getBytes(out.writeBytes(bytes, end, bytes.length - end));
    }

    private static byte[] withoutContinuation(byte[] bytes) {
        int at = FLAGS;
        int word;
        do {
            if (at + FLAGS > bytes.length) {
                throw ProtocolFaultException.syntax("message property flags are truncated");
            }
            word = FieldTable.shortAt(bytes, at);
            at += FLAGS;
            if ((word & ~CONTINUATION) != 0) {
                throw undefinedFlag();
            }
        } while (word != 0);
        byte[] plain = new byte[bytes.length - at + FLAGS];
        plain[0] = bytes[0];
        plain[1] = (byte) (bytes[1] & ~CONTINUATION);
        System.arraycopy(bytes, at, plain, FLAGS, bytes.length - at);
        return plain;
    }

    private static ProtocolFaultException undefinedFlag() {
        return ProtocolFaultException.syntax("content header has an undefined property flag");
    }

    // ---- the bytes ---------------------------------------------------------------------------------------------

    /** Returns the encoded flags and properties. The array is shared and must not be modified. */
    public byte[] bytes() {
        return bytes;
    }

    public int length() {
        return bytes.length;
    }

    boolean sameBytes(ByteBuf in, int index, int length) {
        if (length != bytes.length) {
            return false;
        }
        int i = 0;
        for (; i <= length - Long.BYTES; i += Long.BYTES) {
            if (in.getLong(index + i) != FieldTable.longAt(bytes, i)) {
                return false;
            }
        }
        for (; i < length; i++) {
            if (in.getByte(index + i) != bytes[i]) {
                return false;
            }
        }
        return true;
    }

    int flags() {
        return FieldTable.shortAt(bytes, 0);
    }

    /** Returns the offset at which the property starts, or would start if it were present. */
    int offsetOf(BasicProperty property) {
        int at = FLAGS;
        int before = flags() & -(property.flag << 1);
        for (int rest = before; rest != 0; rest &= ~Integer.highestOneBit(rest)) {
            at = endOf(PROPERTIES[Integer.numberOfLeadingZeros(rest) - Short.SIZE], at);
        }
        return at;
    }

    /** Returns the end offset of the property that starts at {@code at}. */
    int endOf(BasicProperty property, int at) {
        return switch (property.kind) {
            case SHORT_STRING -> at + 1 + (bytes[at] & 0xFF);
            case OCTET -> at + 1;
            case TIMESTAMP -> at + Long.BYTES;
            case TABLE -> at + Integer.BYTES + FieldTable.intAt(bytes, at);
        };
    }

    // ---- the properties ----------------------------------------------------------------------------------------

    public boolean has(BasicProperty property) {
        return (flags() & property.flag) != 0;
    }

    /** Whether the delivery mode is 2. */
    public boolean persistent() {
        return deliveryMode == 2;
    }

    /** The priority, 0 to 255; 0 if absent. */
    public int priority() {
        return priority & 0xFF;
    }

    public @Nullable String contentType() {
        return shortString(BasicProperty.CONTENT_TYPE);
    }

    public @Nullable String contentEncoding() {
        return shortString(BasicProperty.CONTENT_ENCODING);
    }

    public @Nullable String correlationId() {
        return shortString(BasicProperty.CORRELATION_ID);
    }

    public @Nullable String replyTo() {
        return shortString(BasicProperty.REPLY_TO);
    }

    /** Returns the unvalidated expiration, by convention a decimal number of milliseconds. */
    public @Nullable String expiration() {
        return shortString(BasicProperty.EXPIRATION);
    }

    public @Nullable String messageId() {
        return shortString(BasicProperty.MESSAGE_ID);
    }

    public @Nullable String type() {
        return shortString(BasicProperty.TYPE);
    }

    public @Nullable String userId() {
        return shortString(BasicProperty.USER_ID);
    }

    public @Nullable String appId() {
        return shortString(BasicProperty.APP_ID);
    }

    public @Nullable String clusterId() {
        return shortString(BasicProperty.CLUSTER_ID);
    }

    /** Returns epoch seconds, or 0 if absent; use {@link #has} to tell the difference. */
    public long timestamp() {
        return has(BasicProperty.TIMESTAMP) ? FieldTable.longAt(bytes, offsetOf(BasicProperty.TIMESTAMP)) : 0;
    }

    /** Invalid UTF-8 decodes to U+FFFD, because clients send binary ids. The original bytes are still forwarded. */
    private @Nullable String shortString(BasicProperty property) {
        if (!has(property)) {
            return null;
        }
        int at = offsetOf(property);
        return new String(bytes, at + 1, bytes[at] & 0xFF, StandardCharsets.UTF_8);
    }

    // ---- the headers -------------------------------------------------------------------------------------------

    /** Decodes all headers to {@link FieldTable} types on each call; empty if there are none. */
    public Map<String, @Nullable Object> headers() {
        if (!has(BasicProperty.HEADERS)) {
            return Map.of();
        }
        int at = offsetOf(BasicProperty.HEADERS);
        return FieldTable.decode(bytes, at, endOf(BasicProperty.HEADERS, at));
    }

    /** Decodes a single header; returns null if it is absent or void. */
    public @Nullable Object header(String name) {
        int at = headerValueAt(name);
        return at < 0 ? null : FieldTable.readValue(bytes, at, FieldTable.valueEnd(bytes, at, bytes.length), 1);
    }

    public boolean hasHeader(String name) {
        return headerValueAt(name) >= 0;
    }

    /** Returns the offset of the type octet of the header's last occurrence, or −1. */
    private int headerValueAt(String name) {
        if (!has(BasicProperty.HEADERS)) {
            return -1;
        }
        byte[] wanted = name.getBytes(StandardCharsets.UTF_8);
        int table = offsetOf(BasicProperty.HEADERS);
        int end = endOf(BasicProperty.HEADERS, table);
        int found = -1;
        int at = table + Integer.BYTES;
        while (at < end) {
            int nameEnd = FieldTable.shortStringEnd(bytes, at, end);
            if (Arrays.equals(bytes, at + 1, nameEnd, wanted, 0, wanted.length)) {
                found = nameEnd;
            }
            at = FieldTable.valueEnd(bytes, nameEnd, end);
        }
        return found;
    }

    /** Returns an editor initialized with these properties. Use {@code EMPTY.edit()} to start from scratch. */
    public BasicPropertiesEditor edit() {
        return new BasicPropertiesEditor(this);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof BasicProperties that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public String toString() {
        return "BasicProperties[flags=0x" + Integer.toHexString(flags()) + ", " + bytes.length + " bytes]";
    }
}
