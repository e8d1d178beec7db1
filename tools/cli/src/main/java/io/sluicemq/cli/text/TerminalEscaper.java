package io.sluicemq.cli.text;

/**
 * Prevents terminal injection through client-supplied text. Control characters, bidirectional marks and lone surrogates
 * are written as Unicode escapes, such as {@code \}{@code u001b}.
 */
public final class TerminalEscaper {

    private TerminalEscaper() {}

    /** Escapes all unsafe characters, including newlines. */
    public static String escape(String text) {
        return escaped(text, false);
    }

    /** Preserves newlines, for documents such as JSON. */
    static String escapeMultiline(String text) {
        return escaped(text, true);
    }

    private static String escaped(String text, boolean keepsLines) {
        StringBuilder escaped = null;
        for (int i = 0; i < text.length();) {
            int point = text.codePointAt(i);
            int length = Character.charCount(point);
            if (isPlain(point) || keepsLines && point == '\n') {
                if (escaped != null) {
                    escaped.appendCodePoint(point);
                }
            } else {
                if (escaped == null) {
                    escaped = new StringBuilder(text.length() + 16).append(text, 0, i);
                }
                for (int k = i; k < i + length; k++) {
                    escaped.append(String.format("\\u%04x", (int) text.charAt(k)));
                }
            }
            i += length;
        }
        return escaped == null ? text : escaped.toString();
    }

    private static boolean isPlain(int point) {
        return switch (Character.getType(point)) {
            case Character.CONTROL, Character.FORMAT, Character.SURROGATE, Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR, Character.UNASSIGNED ->
                false;
            default -> true;
        };
    }
}
