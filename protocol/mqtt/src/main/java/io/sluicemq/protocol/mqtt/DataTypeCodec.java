package io.sluicemq.protocol.mqtt;

import static io.sluicemq.protocol.mqtt.MqttException.require;
import static io.sluicemq.protocol.mqtt.ReasonCode.MALFORMED;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The data types of MQTT 5.0 §1.5. A read beyond the buffer throws {@link IndexOutOfBoundsException}. */
final class DataTypeCodec {
    static final int MAX_VARINT = (1 << 28) - 1;
    static final int MAX_STRING_BYTES = 0xFFFF;

    private DataTypeCodec() {}

    /** Returns -1 if the buffer ends first. */
    static int tryReadVarint(ByteBuf in) {
        int value = 0;
        for (int shift = 0; in.isReadable(); shift += 7) {
            byte next = in.readByte();
            value |= (next & 0x7F) << shift;
            if (next >= 0) {
                return value;
            }
            require(shift < 21, MALFORMED, "a variable byte integer has more than four bytes");
        }
        return -1;
    }

    static int readVarint(ByteBuf in) {
        int value = tryReadVarint(in);
        require(value >= 0, MALFORMED, "the packet ends within a variable byte integer");
        return value;
    }

    static ByteBuf writeVarint(ByteBuf out, int value) {
        int rest = value;
        for (; rest > 0x7F; rest >>>= 7) {
            out.writeByte(rest | 0x80);
        }
        return out.writeByte(rest);
    }

    static int varintBytes(long value) {
        return Math.max(1, (Long.SIZE - Long.numberOfLeadingZeros(value) + 6) / 7);
    }

    static byte[] readBinary(ByteBuf in) {
        return ByteBufUtil.getBytes(in.readSlice(in.readUnsignedShort()));
    }

    static ByteBuf writeBinary(ByteBuf out, byte[] bytes) {
        return out.writeShort(bytes.length).writeBytes(bytes);
    }

    static String readString(ByteBuf in) {
        String text = toText(readBinary(in));
        if (text == null) {
            throw new MqttException(MALFORMED, "a string is not valid UTF-8, or contains U+0000");
        }
        return text;
    }

    /** Returns null unless the bytes are a valid string. */
    static @Nullable String toText(byte[] bytes) {
        String text = new String(bytes, UTF_8);
        boolean malformed = text.indexOf('\uFFFD') >= 0 && !Arrays.equals(text.getBytes(UTF_8), bytes);
        return malformed || text.indexOf(0) >= 0 ? null : text;
    }

    /** Writes a packet that has a packet identifier and, unless it is 0, a reason code. */
    static void writeAck(ByteBuf out, int type, int packetId, int reason) {
        out.writeByte(type << 4 | (type == Packet.PUBREL ? 2 : 0)).writeByte(reason == 0 ? 2 : 3).writeShort(packetId);
        if (reason != 0) {
            out.writeByte(reason);
        }
    }

    static void writePacket(ByteBuf out, int type, ByteBuf content) {
        writeVarint(out.writeByte(type << 4), content.readableBytes()).writeBytes(content);
    }
}
