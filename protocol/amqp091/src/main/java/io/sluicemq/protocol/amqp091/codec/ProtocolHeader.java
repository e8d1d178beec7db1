package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;

/** Classifies the first eight bytes of a connection (spec §4.2.2). */
public enum ProtocolHeader {
    /** More bytes are needed to decide. */
    NEED_MORE,
    /** A {@link WireVersion}. */
    SUPPORTED,
    /** {@code AMQP} and four other octets: another version, or AMQP 1.0; see {@link #version}. */
    OTHER_VERSION,
    /** Not AMQP; reported at the first mismatching byte. */
    NOT_AMQP;

    public static final int LENGTH = 8;

    private static final int AMQP = 'A' << 24 | 'M' << 16 | 'Q' << 8 | 'P';
    private static final int VERSION_0_9_1 = 0x00_00_09_01;

    /** Classifies the readable bytes of {@code in} without consuming them. */
    public static ProtocolHeader examine(ByteBuf in) {
        int readable = in.readableBytes();
        for (int i = 0; i < Math.min(4, readable); i++) {
            if (in.getByte(in.readerIndex() + i) != (byte) (AMQP >>> 24 - 8 * i)) {
                return NOT_AMQP;
            }
        }
        if (readable < LENGTH) {
            return NEED_MORE;
        }
        return WireVersion.of(version(in)) != null ? SUPPORTED : OTHER_VERSION;
    }

    /**
     * The four octets after "AMQP", big-endian: {@code 0x00000901} for 0-9-1, {@code 0x01010009} for 0-9,
     * {@code 0x01010800} for 0-8, {@code 0x0101000A} for 0-10, {@code 0x00010000} and {@code 0x03010000} for 1.0 and
     * its SASL layer. Needs {@link #LENGTH} readable bytes.
     */
    public static int version(ByteBuf in) {
        return in.getInt(in.readerIndex() + 4);
    }

    /** Writes {@code AMQP 0 0 9 1}, the response to an unsupported version. */
    public static void write(ByteBuf out) {
        out.writeInt(AMQP);
        out.writeInt(VERSION_0_9_1);
    }
}
