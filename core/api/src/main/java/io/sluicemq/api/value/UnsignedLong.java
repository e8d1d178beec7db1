package io.sluicemq.api.value;

/** An unsigned 64-bit integer. Negative numbers represent values of 2^63 and above. */
public record UnsignedLong(long bits) {

    @Override
    public String toString() {
        return Long.toUnsignedString(bits);
    }
}
