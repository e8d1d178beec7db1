package io.sluicemq.protocol.artemis;

import io.netty.buffer.ByteBuf;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.artemis.message.IncomingCoreMessage;
import org.jspecify.annotations.Nullable;

/**
 * Splits a large send or continuation packet as it arrives: first into the parts of its body, and then into the same
 * packet with an empty body.
 */
@LoopOwned
final class LargePacket {

    /** The type, the channel and the field that gives the body's length. */
    static final int PREFIX_BYTES = 1 + Long.BYTES + Integer.BYTES;

    final byte type;
    final long channel;

    /** The value of the length field for an empty body. */
    private final int emptyLength;

    private final int restBytes;
    private int missingBytes;

    /** Reads the prefix. */
    LargePacket(PacketReader packet, CoreDialect dialect, int maxRestBytes) {
        type = packet.int8();
        channel = packet.int64();
        emptyLength = type == PacketType.SEND ? IncomingCoreMessage.startOfBody(dialect) : 0;
        missingBytes = packet.int32() - emptyLength;
        packet.skip(missingBytes);
        restBytes = packet.remaining();
        if (restBytes > maxRestBytes) {
            throw new MalformedPacketException("packet has more than " + maxRestBytes + " bytes after its body");
        }
    }

    /** Consumes and returns the body bytes in the buffer, or null if there are none. */
    @Nullable
    PacketReader readBody(ByteBuf in) {
        int length = Math.min(missingBytes, in.readableBytes());
        missingBytes -= length;
        return length == 0 ? null : new PacketReader(in, in.skipBytes(length).readerIndex() - length, length);
    }

    /** Returns the packet without its body, or null if it is incomplete. */
    @Nullable
    PacketReader readRest(ByteBuf in) {
        if (missingBytes > 0 || in.readableBytes() < restBytes) {
            return null;
        }
        byte[] rest = new byte[restBytes];
        in.readBytes(rest);
        return new PacketReader(new PacketWriter().int8(type).int64(channel).int32(emptyLength).bytes(rest).toBytes());
    }
}
