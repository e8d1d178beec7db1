package io.sluicemq.base;

/** Makes untrusted text safe to log by truncating it and replacing control characters with {@code ?}. */
public final class LogSanitizer {

    private static final int MAX_CHARACTERS = 64;

    private LogSanitizer() {}

    /** Sanitizes text and truncates it to 64 characters. */
    public static String sanitize(String text) {
        return sanitize(text, MAX_CHARACTERS);
    }

    public static String sanitize(String text, int maxLength) {
        var result = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            if (i == maxLength) {
                return result.append('…').toString();
            }
            char c = text.charAt(i);
            result.append(Character.isISOControl(c) || Character.getType(c) == Character.FORMAT
                    || c == '\u2028' || c == '\u2029' ? '?' : c);
        }
        return result.toString();
    }
}
