package io.sluicemq.api.value;

import java.util.Arrays;

/** A binary value, compared by content. The array is shared and must not be modified. */
public record Binary(byte[] bytes) implements Comparable<Binary> {

    @Override
    public boolean equals(Object other) {
        return other instanceof Binary that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int compareTo(Binary other) {
        return Arrays.compare(bytes, other.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public String toString() {
        return "Binary[" + bytes.length + " bytes]";
    }
}
