package io.sluicemq.protocol.amqp091.codec;

import org.jspecify.annotations.Nullable;

/** The protocol versions that share this codec. The rest of the module uses the method IDs of 0-9-1. */
public enum WireVersion {
    /** Closes connections with 10.60 and 10.61; channel.open-ok is empty and basic.consume has no arguments table. */
    AMQP_0_8("AMQP 0-8", 0x08_00),
    AMQP_0_9("AMQP 0-9", 0x00_09),
    AMQP_0_9_1("AMQP 0-9-1", 0x00_09);

    private static final int CLOSE_0_8 = 10 << 16 | 60;
    private static final int CLOSE_OK_0_8 = 10 << 16 | 61;

    private final String label;
    /** The major and minor version octets of connection.start. */
    final int majorMinor;

    WireVersion(String label, int majorMinor) {
        this.label = label;
        this.majorMinor = majorMinor;
    }

    /** Returns the version that a {@link ProtocolHeader#version} requests, or null if this codec does not speak it. */
    public static @Nullable WireVersion of(int header) {
        return switch (header) {
            case 0x00_00_09_01 -> AMQP_0_9_1;
            case 0x01_01_00_09 -> AMQP_0_9;
            // The text of the 0-8 specification prescribes the second form, and its XML the first.
            case 0x01_01_08_00, 0x01_01_09_01 -> AMQP_0_8;
            default -> null;
        };
    }

    /** Returns the protocol name used in the management API and in logs. */
    public String label() {
        return label;
    }

    /** Translates a {@link MethodId} to this version's numbering, or back. */
    int translate(int method) {
        if (this != AMQP_0_8) {
            return method;
        }
        return switch (method) {
            case MethodId.CONNECTION_CLOSE -> CLOSE_0_8;
            case MethodId.CONNECTION_CLOSE_OK -> CLOSE_OK_0_8;
            case CLOSE_0_8 -> MethodId.CONNECTION_CLOSE;
            case CLOSE_OK_0_8 -> MethodId.CONNECTION_CLOSE_OK;
            default -> method;
        };
    }
}
