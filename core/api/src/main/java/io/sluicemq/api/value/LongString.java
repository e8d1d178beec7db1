package io.sluicemq.api.value;

import java.util.Arrays;

/** A string that is not valid UTF-8, compared by content. The array is shared and must not be modified. */
public record LongString(byte[] bytes) implements Comparable<LongString> {

    @Override
    public boolean equals(Object other) {
        return other instanceof LongString that && Arrays.equals(bytes, that.bytes);
    }

    @Override
    public int compareTo(LongString other) {
        return Arrays.compare(bytes, other.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    @Override
    public String toString() {
        return "LongString[" + bytes.length + " bytes]";
    }
}
