package io.sluicemq.protocol.amqp10.codec;

import io.netty.buffer.ByteBuf;

/** Encodes the hot-path frames directly: transfer, disposition, flow and heartbeat (§2.7). */
public final class Amqp10FrameWriter {

    private static final int LIST8 = 0xC0;
    private static final int NULL = 0x40;
    private static final int TRUE = 0x41;
    private static final int FALSE = 0x42;
    private static final int UINT_0 = 0x43;
    private static final int UINT_SMALL = 0x52;
    private static final int UINT = 0x70;
    private static final int BINARY_8 = 0xA0;
    private static final int DESCRIBED = 0x00;
    private static final int ULONG_SMALL = 0x53;
    private static final int LIST_0 = 0x45;

    private static final int FLOW = 0x13;
    private static final int TRANSFER = 0x14;
    private static final int DISPOSITION = 0x15;

    /** The maximum overhead of a transfer frame with an 8-byte tag. */
    public static final int TRANSFER_BYTES = 48;

    /** The descriptor of the accepted outcome (§3.4). */
    private static final int ACCEPTED = 0x24;

    private Amqp10FrameWriter() {}

    /** Writes a heartbeat (§2.4.5). */
    public static void empty(ByteBuf out) {
        out.writeInt(Amqp10FrameReader.HEADER_BYTES);
        out.writeByte(2);
        out.writeByte(Amqp10FrameReader.TYPE_AMQP);
        out.writeShort(0);
    }

    private static int begin(ByteBuf out, int channel, int descriptor) {
        int start = out.writerIndex();
        out.writeInt(0);
        out.writeByte(2);
        out.writeByte(Amqp10FrameReader.TYPE_AMQP);
        out.writeShort(channel);
        out.writeByte(DESCRIBED);
        out.writeByte(ULONG_SMALL);
        out.writeByte(descriptor);
        return start;
    }

    private static int list(ByteBuf out, int fields) {
        out.writeByte(LIST8);
        int at = out.writerIndex();
        out.writeByte(0);
        out.writeByte(fields);
        return at;
    }

    private static void endList(ByteBuf out, int at) {
        out.setByte(at, out.writerIndex() - at - 1);
    }

    private static void uint(ByteBuf out, int value) {
        if (value == 0) {
            out.writeByte(UINT_0);
        } else if ((value & ~0xFF) == 0) {
            out.writeByte(UINT_SMALL);
            out.writeByte(value);
        } else {
            out.writeByte(UINT);
            out.writeInt(value);
        }
    }

    private static void bool(ByteBuf out, boolean value) {
        out.writeByte(value ? TRUE : FALSE);
    }

    /**
     * Starts a transfer frame (§2.7.5). The caller writes the payload and then calls {@link #endTransfer}.
     *
     * @param first whether this is the delivery's first frame, which carries the 8-byte tag and message-format 0
     * @return the frame's start offset
     */
    public static int beginTransfer(
            ByteBuf out, int channel, int handle, int deliveryId, long deliveryTag, boolean first,
            boolean settled, boolean more) {
        int start = begin(out, channel, TRANSFER);
        int list = list(out, more ? 6 : 5);
        uint(out, handle);
        uint(out, deliveryId);
        if (first) {
            out.writeByte(BINARY_8);
            out.writeByte(Long.BYTES);
            out.writeLong(deliveryTag);
            out.writeByte(UINT_0);
        } else {
            out.writeByte(NULL);
            out.writeByte(NULL);
        }
        bool(out, settled);
        if (more) {
            bool(out, true);
        }
        endList(out, list);
        return start;
    }

    public static void endTransfer(ByteBuf out, int start) {
        out.setInt(start, out.writerIndex() - start);
    }

    /** Aborts a partly sent delivery (§2.7.5). */
    public static void abortTransfer(ByteBuf out, int channel, int handle, int deliveryId) {
        int start = begin(out, channel, TRANSFER);
        int list = list(out, 10);
        uint(out, handle);
        uint(out, deliveryId);
        out.writeByte(NULL);
        out.writeByte(NULL);
        bool(out, true);
        bool(out, false);
        out.writeByte(NULL);
        out.writeByte(NULL);
        bool(out, false);
        bool(out, true);
        endList(out, list);
        endTransfer(out, start);
    }

    /**
     * Writes a disposition (§2.7.6) with the accepted outcome.
     *
     * @param receiver whether the broker is the receiver of the deliveries
     */
    public static void accept(ByteBuf out, int channel, boolean receiver, int first, int last, boolean settled) {
        int start = begin(out, channel, DISPOSITION);
        int list = list(out, 5);
        bool(out, receiver);
        uint(out, first);
        if (last == first) {
            out.writeByte(NULL);
        } else {
            uint(out, last);
        }
        bool(out, settled);
        out.writeByte(DESCRIBED);
        out.writeByte(ULONG_SMALL);
        out.writeByte(ACCEPTED);
        out.writeByte(LIST_0);
        endList(out, list);
        endTransfer(out, start);
    }

    /** Writes a flow (§2.7.4) of a session. */
    public static void sessionFlow(
            ByteBuf out, int channel, int nextIncomingId, int incomingWindow, int nextOutgoingId, int outgoingWindow) {
        int start = begin(out, channel, FLOW);
        int list = list(out, 4);
        uint(out, nextIncomingId);
        uint(out, incomingWindow);
        uint(out, nextOutgoingId);
        uint(out, outgoingWindow);
        endList(out, list);
        endTransfer(out, start);
    }

    /** Writes a flow (§2.7.4) of a link. */
    public static void linkFlow(
            ByteBuf out, int channel, int nextIncomingId, int incomingWindow, int nextOutgoingId, int outgoingWindow,
            int handle, int deliveryCount, int linkCredit, boolean drain) {
        int start = begin(out, channel, FLOW);
        int list = list(out, 9);
        uint(out, nextIncomingId);
        uint(out, incomingWindow);
        uint(out, nextOutgoingId);
        uint(out, outgoingWindow);
        uint(out, handle);
        uint(out, deliveryCount);
        uint(out, linkCredit);
        out.writeByte(NULL);
        bool(out, drain);
        endList(out, list);
        endTransfer(out, start);
    }
}
