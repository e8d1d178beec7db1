package io.sluicemq.protocol.openwire.codec;

import io.sluicemq.api.session.XaId;
import io.sluicemq.protocol.common.address.JmsDestination;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.LocalKey;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.MessageRef;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.SessionMemberId;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.TransactionKey;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.XaKey;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads fields from an array. A string or nested structure starts with a presence flag, and a structure continues with
 * its type. Every method throws {@link OpenWireFormatException} before it would read or allocate beyond the array.
 */
public final class OpenWireReader {
    private final byte[] bytes;
    private int position;
    private boolean exhausted;

    public OpenWireReader(byte[] bytes, int position) {
        this.bytes = bytes;
        this.position = position;
    }

    public int position() {
        return position;
    }

    /** Returns whether a read has failed because the array ended. */
    public boolean isExhausted() {
        return exhausted;
    }

    public boolean hasRemaining() {
        return position < bytes.length;
    }

    /** Returns the position of the skipped bytes. */
    public int skip(int length) {
        if (length < 0 || length > bytes.length - position) {
            exhausted = length > 0;
            throw new OpenWireFormatException("a field of " + length + " bytes exceeds its frame");
        }
        position += length;
        return position - length;
    }

    public byte int8() {
        return bytes[skip(1)];
    }

    public boolean bool() {
        return int8() != 0;
    }

    public int uint16() {
        return uint16At(skip(Short.BYTES));
    }

    private int uint16At(int at) {
        return ((bytes[at] & 0xFF) << 8) | (bytes[at + 1] & 0xFF);
    }

    public int int32() {
        int at = skip(Integer.BYTES);
        return (uint16At(at) << 16) | uint16At(at + 2);
    }

    public long int64() {
        return ((long) int32() << 32) | Integer.toUnsignedLong(int32());
    }

    byte[] bytes(int length) {
        int from = skip(length);
        return Arrays.copyOfRange(bytes, from, position);
    }

    public String utf(int length) {
        return ModifiedUtf8.decode(bytes, skip(length), length);
    }

    void checkUtf(int length) {
        int from = skip(length);
        if (!ModifiedUtf8.isAscii(bytes, from, length)) {
            ModifiedUtf8.decode(bytes, from, length);
        }
    }

    /** Skips a property name and returns whether it equals {@code name}. */
    boolean nameEquals(byte[] name) {
        int from = skip(uint16());
        int length = position - from;
        // A client also decodes overlong sequences, which would otherwise hide a property from the broker.
        return length > name.length && !ModifiedUtf8.isAscii(bytes, from, length)
                ? Arrays.equals(ModifiedUtf8.encode(ModifiedUtf8.decode(bytes, from, length)), name)
                : Arrays.equals(bytes, from, position, name, 0, name.length);
    }

    /** Skips a property name and returns whether it starts with one of two prefixes. */
    boolean nameStartsWith(byte[] one, byte[] other) {
        int from = skip(uint16());
        return Arrays.equals(bytes, from, Math.min(position, from + one.length), one, 0, one.length)
                || Arrays.equals(bytes, from, Math.min(position, from + other.length), other, 0, other.length);
    }

    public @Nullable String string() {
        return bool() ? utf(uint16()) : null;
    }

    /** Reads a string; an absent one is empty. */
    String text() {
        return Objects.requireNonNullElse(string(), "");
    }

    void skipString() {
        if (bool()) {
            skip(uint16());
        }
    }

    /** Starts an optional structure whose type must be in the given range; returns the type, or 0 if it is absent. */
    int begin(int lowest, int highest) {
        if (!bool()) {
            return 0;
        }
        int type = int8();
        if (type < lowest || type > highest) {
            throw new OpenWireFormatException("expected a structure of type " + lowest + ", found " + type);
        }
        return type;
    }

    boolean begin(int type) {
        return begin(type, type) != 0;
    }

    void require(int type) {
        if (!begin(type)) {
            throw new OpenWireFormatException("a required structure of type " + type + " is missing");
        }
    }

    void skipConnectionId() {
        if (begin(OpenWireType.CONNECTION_ID)) {
            skipString();
        }
    }

    void skipBrokerPath() {
        for (int left = bool() ? uint16() : 0; left > 0; left--) {
            require(OpenWireType.BROKER_ID);
            string();
        }
    }

    /** Reads a required producer or consumer ID. */
    SessionMemberId id(int type) {
        require(type);
        return idFields(type);
    }

    SessionMemberId idFields(int type) {
        skipString();
        long first = type == OpenWireType.CONNECTION_ID ? 0 : int64();
        long second = type >= OpenWireType.CONSUMER_ID ? int64() : 0;
        return type == OpenWireType.PRODUCER_ID
                ? new SessionMemberId(second, first)
                : new SessionMemberId(first, second);
    }

    public @Nullable JmsDestination destination() {
        int type = begin(OpenWireType.QUEUE, OpenWireType.TEMPORARY_TOPIC);
        return type == 0 ? null : new JmsDestination(text(), type % 2 == 1, type >= OpenWireType.TEMPORARY_QUEUE);
    }

    JmsDestination requiredDestination() {
        JmsDestination destination = destination();
        if (destination == null) {
            throw new OpenWireFormatException("the destination is missing");
        }
        return destination;
    }

    void skipDestination() {
        if (begin(OpenWireType.QUEUE, OpenWireType.TEMPORARY_TOPIC) != 0) {
            skipString();
        }
    }

    @Nullable
    TransactionKey transaction() {
        int type = begin(OpenWireType.LOCAL_TRANSACTION_ID, OpenWireType.XA_TRANSACTION_ID);
        if (type != OpenWireType.LOCAL_TRANSACTION_ID) {
            return type == 0 ? null : new XaKey(XaId.of(int32(), xidPart(), xidPart()));
        }
        long value = int64();
        skipConnectionId();
        return new LocalKey(value);
    }

    private byte[] xidPart() {
        int length = bool() ? int32() : 0;
        if (length > XaId.MAX_PART_BYTES) {
            throw new OpenWireFormatException("a part of an XID exceeds " + XaId.MAX_PART_BYTES + " bytes");
        }
        return bytes(length);
    }

    /**
     * @param identify whether to compute the fingerprint
     * @param legacy whether the ID has version 9, which has no text
     */
    @Nullable
    MessageRef messageRef(boolean identify, boolean legacy) {
        if (!begin(OpenWireType.MESSAGE_ID)) {
            return null;
        }
        if (!legacy) {
            skipString();
        }
        int from = position;
        id(OpenWireType.PRODUCER_ID);
        skip(Long.BYTES);
        long fingerprint = 0;
        for (int i = from; identify && i < position; i++) {
            fingerprint = (fingerprint ^ (bytes[i] & 0xFF)) * 0x100000001B3L; // FNV-1a
        }
        return new MessageRef(int64(), fingerprint);
    }
}
