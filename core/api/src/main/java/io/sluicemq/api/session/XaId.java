package io.sluicemq.api.session;

import io.sluicemq.base.KeyOrder;
import java.util.HexFormat;

/**
 * The identifier of a transaction branch (X/Open XA, section 4.2). Its text form is {@code format-global-branch}, with
 * every part in hexadecimal.
 *
 * @param globalHex the global transaction ID, in lower case
 * @param branchHex the branch qualifier, in lower case
 */
public record XaId(int format, String globalHex, String branchHex) implements Comparable<XaId> {

    /** The most that AMQP 0-10 can encode. XA allows 64 bytes, but some transaction managers use more. */
    public static final int MAX_PART_BYTES = 255;

    private static final HexFormat HEX = HexFormat.of();

    /** Accepts any lengths; {@link XaSession#start} refuses an ID that is not {@linkplain #isValid valid}. */
    public static XaId of(int format, byte[] globalId, byte[] branchQualifier) {
        return new XaId(format, HEX.formatHex(globalId), HEX.formatHex(branchQualifier));
    }

    /**
     * Parses the text form.
     *
     * @throws IllegalArgumentException if the text is malformed
     */
    public static XaId parse(String text) {
        String[] parts = text.split("-", -1);
        if (parts.length != 3) {
            throw new IllegalArgumentException("expected three parts");
        }
        return of(Integer.parseUnsignedInt(parts[0], 16), HEX.parseHex(parts[1]), HEX.parseHex(parts[2]));
    }

    public byte[] globalId() {
        return HEX.parseHex(globalHex);
    }

    public byte[] branchQualifier() {
        return HEX.parseHex(branchHex);
    }

    public boolean isValid() {
        return Math.max(globalHex.length(), branchHex.length()) <= 2 * MAX_PART_BYTES;
    }

    @Override
    public String toString() {
        return Integer.toHexString(format) + "-" + globalHex + "-" + branchHex;
    }

    @Override
    public int compareTo(XaId other) {
        return KeyOrder.compareComponents(this, other);
    }
}
