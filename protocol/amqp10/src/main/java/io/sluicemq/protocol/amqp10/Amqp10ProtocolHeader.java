package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;

/** The header that starts a protocol layer (§2.2, §5.3.1). */
enum Amqp10ProtocolHeader {
    AMQP,
    SASL,
    /** In-band TLS negotiation, which is not supported. */
    TLS,
    OTHER,
    NEED_MORE;

    static final int LENGTH = 8;

    static final byte[] AMQP_BYTES = {'A', 'M', 'Q', 'P', 0, 1, 0, 0};
    static final byte[] SASL_BYTES = {'A', 'M', 'Q', 'P', 3, 1, 0, 0};

    private static final int ID_OFFSET = 4;
    private static final int TLS_ID = 2;
    private static final int SASL_ID = 3;

    /** Identifies the header without consuming input. */
    static Amqp10ProtocolHeader peek(ByteBuf in) {
        int start = in.readerIndex();
        int length = Math.min(LENGTH, in.readableBytes());
        Amqp10ProtocolHeader found = AMQP;
        for (int i = 0; i < length; i++) {
            byte next = in.getByte(start + i);
            if (i == ID_OFFSET) {
                switch (next) {
                    case 0 -> found = AMQP;
                    case TLS_ID -> found = TLS;
                    case SASL_ID -> found = SASL;
                    default -> {
                        return OTHER;
                    }
                }
            } else if (next != AMQP_BYTES[i]) {
                return OTHER;
            }
        }
        return length < LENGTH ? NEED_MORE : found;
    }
}
