package io.sluicemq.base;

/** Makes untrusted text safe to log by truncating it and replacing control characters with {@code ?}. */
public final class Printable {

    private static final int MAX_CHARACTERS = 64;

    private Printable() {}

    /** Sanitizes text and truncates it to 64 characters. */
    public static String of(String text) {
        return of(text, MAX_CHARACTERS);
    }

    public static String of(String text, int most) {
        var shown = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            if (i == most) {
                return shown.append('…').toString();
            }
            char c = text.charAt(i);
            shown.append(Character.isISOControl(c) || Character.getType(c) == Character.FORMAT
                    || c == '\u2028' || c == '\u2029' ? '?' : c);
        }
        return shown.toString();
    }
}
