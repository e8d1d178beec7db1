package io.sluicemq.selector;

/**
 * A lexical token of a selector.
 *
 * @param text the source text, with keywords in upper case and strings unquoted
 * @param position the start offset in the selector
 */
record SelectorToken(Kind kind, String text, int position) {

    enum Kind {
        IDENTIFIER, KEYWORD, STRING, NUMBER, SYMBOL, END
    }

    boolean is(Kind other, String otherText) {
        return kind == other && text.equals(otherText);
    }

    String description() {
        return switch (kind) {
            case END -> "the end";
            case STRING -> "the string '" + (text.length() > 40 ? text.substring(0, 40) + "…" : text) + "'";
            case IDENTIFIER, KEYWORD, NUMBER, SYMBOL -> text.length() > 40 ? text.substring(0, 40) + "…" : text;
        };
    }
}
