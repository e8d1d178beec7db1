package io.sluicemq.protocol.openwire.codec;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

/** The string encoding of {@link java.io.DataInput}, without its length limit. */
public final class ModifiedUtf8 {
    private ModifiedUtf8() {}

    /** Returns whether the bytes are characters from 1 to 127, which UTF-8 encodes in the same way. */
    public static boolean isAscii(byte[] bytes, int from, int length) {
        for (int i = from; i < from + length; i++) {
            if (bytes[i] <= 0) {
                return false;
            }
        }
        return true;
    }

    /** @throws OpenWireFormatException if the bytes are malformed */
    public static String decode(byte[] bytes, int from, int length) {
        if (isAscii(bytes, from, length)) {
            return new String(bytes, from, length, ISO_8859_1);
        }
        StringBuilder text = new StringBuilder(length);
        int end = from + length;
        int at = from;
        while (at < end) {
            int lead = bytes[at++] & 0xFF;
            int following = lead < 0x80 ? 0 : lead < 0xE0 ? 1 : 2;
            boolean valid = (lead & 0xC0) != 0x80 && lead < 0xF0 && following <= end - at;
            int value = following == 0 ? lead : lead & (0x3F >> following);
            for (; valid && following > 0; following--) {
                valid = (bytes[at] & 0xC0) == 0x80;
                value = (value << 6) | (bytes[at++] & 0x3F);
            }
            if (!valid) {
                throw new OpenWireFormatException("malformed UTF-8 string");
            }
            text.append((char) value);
        }
        return text.toString();
    }

    public static byte[] encode(String text) {
        int length = 0;
        for (int i = 0; i < text.length(); i++) {
            length += width(text.charAt(i));
        }
        if (length == text.length()) {
            return text.getBytes(ISO_8859_1);
        }
        byte[] bytes = new byte[length];
        int at = 0;
        for (int i = 0; i < text.length(); i++) {
            char value = text.charAt(i);
            int shift = 6 * (width(value) - 1);
            bytes[at++] = (byte) ((shift == 0 ? 0 : shift == 6 ? 0xC0 : 0xE0) | (value >> shift));
            for (shift -= 6; shift >= 0; shift -= 6) {
                bytes[at++] = (byte) (0x80 | ((value >> shift) & 0x3F));
            }
        }
        return bytes;
    }

    private static int width(char value) {
        return value > 0x7FF ? 3 : value > 0x7F || value == 0 ? 2 : 1;
    }
}
