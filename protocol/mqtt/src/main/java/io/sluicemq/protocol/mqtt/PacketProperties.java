package io.sluicemq.protocol.mqtt;

import static io.sluicemq.protocol.mqtt.MqttException.require;
import static io.sluicemq.protocol.mqtt.ReasonCode.MALFORMED;
import static io.sluicemq.protocol.mqtt.ReasonCode.PROTOCOL_ERROR;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The properties of a packet of version 5 (MQTT 5.0 §2.2.2). */
final class PacketProperties {
    static final int PAYLOAD_FORMAT = 0x01;
    static final int MESSAGE_EXPIRY = 0x02;
    static final int CONTENT_TYPE = 0x03;
    static final int RESPONSE_TOPIC = 0x08;
    static final int CORRELATION_DATA = 0x09;
    static final int SUBSCRIPTION_ID = 0x0B;
    static final int SESSION_EXPIRY = 0x11;
    static final int ASSIGNED_CLIENT_ID = 0x12;
    static final int AUTHENTICATION_METHOD = 0x15;
    static final int AUTHENTICATION_DATA = 0x16;
    static final int REQUEST_PROBLEMS = 0x17;
    static final int WILL_DELAY = 0x18;
    static final int REQUEST_RESPONSE = 0x19;
    static final int REASON_STRING = 0x1F;
    static final int RECEIVE_MAXIMUM = 0x21;
    static final int ALIAS_MAXIMUM = 0x22;
    static final int ALIAS = 0x23;
    static final int USER = 0x26;
    static final int MAX_PACKET_SIZE = 0x27;

    // The sets of properties that a client may send, with one bit for each.
    static final long OF_MESSAGE = setOf(PAYLOAD_FORMAT, CONTENT_TYPE, RESPONSE_TOPIC, CORRELATION_DATA);
    static final long OF_PUBLISH = OF_MESSAGE | setOf(MESSAGE_EXPIRY, ALIAS);
    static final long OF_WILL = OF_MESSAGE | setOf(MESSAGE_EXPIRY, WILL_DELAY);
    static final long OF_CONNECT = setOf(SESSION_EXPIRY, AUTHENTICATION_METHOD, AUTHENTICATION_DATA, REQUEST_PROBLEMS,
            REQUEST_RESPONSE, RECEIVE_MAXIMUM, ALIAS_MAXIMUM, MAX_PACKET_SIZE);

    static final PacketProperties NONE = new PacketProperties(Map.of(), new byte[0]);

    private final Map<Integer, Object> values;
    /** The encoded properties that subscribers receive unchanged, in their order. */
    final byte[] forwarded;

    private PacketProperties(Map<Integer, Object> values, byte[] forwarded) {
        this.values = values;
        this.forwarded = forwarded;
    }

    /** Returns a set that also has the user properties. */
    static long setOf(int... ids) {
        return Arrays.stream(ids).mapToLong(id -> 1L << id).reduce(1L << USER, (set, bit) -> set | bit);
    }

    /** Reads the length and the properties. */
    static PacketProperties read(ByteBuf in, long allowed) {
        int length = DataTypeCodec.readVarint(in);
        return length == 0 ? NONE : parse(in.readSlice(length), allowed, (_, _) -> {});
    }

    /** Reads all remaining bytes. User properties may repeat and are many, so only the callback receives them. */
    static PacketProperties parse(ByteBuf in, long allowed, BiConsumer<String, String> onUserProperty) {
        Map<Integer, Object> values = new HashMap<>();
        ByteBuf forwarded = Unpooled.buffer(in.readableBytes());
        while (in.isReadable()) {
            int start = in.readerIndex();
            int id = in.readUnsignedByte();
            require(id < Long.SIZE && (allowed >>> id & 1) != 0, MALFORMED, "a property is not valid in its packet");
            if (id == USER) {
                onUserProperty.accept(DataTypeCodec.readString(in), DataTypeCodec.readString(in));
            } else {
                require(values.put(id, readValue(in, id)) == null, PROTOCOL_ERROR, "a property is repeated");
            }
            if ((OF_MESSAGE >>> id & 1) != 0) {
                forwarded.writeBytes(in, start, in.readerIndex() - start);
            }
        }
        require(!(values.get(RESPONSE_TOPIC) instanceof String topic) || TopicNames.isName(topic), PROTOCOL_ERROR,
                "the response topic is empty or has a wildcard");
        return new PacketProperties(values, ByteBufUtil.getBytes(forwarded));
    }

    private static Object readValue(ByteBuf in, int id) {
        return switch (id) {
            case PAYLOAD_FORMAT, REQUEST_PROBLEMS, REQUEST_RESPONSE -> inRange(in.readUnsignedByte(), 0, 1);
            case ALIAS, ALIAS_MAXIMUM -> (long) in.readUnsignedShort();
            case RECEIVE_MAXIMUM -> inRange(in.readUnsignedShort(), 1, Long.MAX_VALUE);
            case MAX_PACKET_SIZE -> inRange(in.readUnsignedInt(), 1, Long.MAX_VALUE);
            case SUBSCRIPTION_ID -> inRange(DataTypeCodec.readVarint(in), 1, Long.MAX_VALUE);
            case MESSAGE_EXPIRY, SESSION_EXPIRY, WILL_DELAY -> in.readUnsignedInt();
            case CORRELATION_DATA, AUTHENTICATION_DATA -> DataTypeCodec.readBinary(in);
            default -> DataTypeCodec.readString(in);
        };
    }

    private static long inRange(long value, long min, long max) {
        require(value >= min && value <= max, PROTOCOL_ERROR, "a property is out of range");
        return value;
    }

    /** Returns a Long, a String, a byte array or null. */
    @Nullable
    Object get(int id) {
        return values.get(id);
    }

    long number(int id, long absent) {
        return values.get(id) instanceof Long number ? number : absent;
    }
}
