package io.sluicemq.protocol.common.conversion;

import java.io.ByteArrayOutputStream;

/** A growable byte array with big-endian writes. Not thread-safe. */
final class ByteArrayBuilder {

    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

    ByteArrayBuilder octet(int value) {
        bytes.write(value);
        return this;
    }

    /** Appends the low-order {@code octets} bytes of {@code value}. */
    ByteArrayBuilder number(long value, int octets) {
        for (int i = octets - 1; i >= 0; i--) {
            bytes.write((int) (value >> Byte.SIZE * i));
        }
        return this;
    }

    ByteArrayBuilder octets(byte[] more) {
        bytes.writeBytes(more);
        return this;
    }

    int length() {
        return bytes.size();
    }

    byte[] toByteArray() {
        return bytes.toByteArray();
    }
}
