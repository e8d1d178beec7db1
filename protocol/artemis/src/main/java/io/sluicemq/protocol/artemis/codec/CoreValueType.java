package io.sluicemq.protocol.artemis.codec;

/** The type codes of properties, and of the values in map and stream bodies. */
final class CoreValueType {
    static final byte NULL = 0;
    static final byte BOOLEAN = 2;
    static final byte BYTE = 3;
    static final byte BYTES = 4;
    static final byte SHORT = 5;
    static final byte INT = 6;
    static final byte LONG = 7;
    static final byte FLOAT = 8;
    static final byte DOUBLE = 9;
    static final byte STRING = 10;
    static final byte CHAR = 11;

    private CoreValueType() {}
}
