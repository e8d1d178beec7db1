package io.sluicemq.selector;

import io.sluicemq.selector.SelectorToken.Kind;
import java.util.Locale;
import java.util.Set;

/** Splits a selector into tokens (§3.8.1.1). Not thread-safe. */
final class SelectorLexer {

    private static final Set<String> KEYWORDS =
            Set.of("NULL", "TRUE", "FALSE", "NOT", "AND", "OR", "BETWEEN", "LIKE", "IN", "IS", "ESCAPE");

    private final String text;
    private int at;

    SelectorLexer(String text) {
        this.text = text;
    }

    /** Returns the next token, or {@code END} repeatedly once the input is exhausted. */
    SelectorToken next() throws InvalidSelectorException {
        while (at < text.length() && isWhitespace(text.charAt(at))) {
            at++;
        }
        if (at == text.length()) {
            return new SelectorToken(Kind.END, "", at);
        }
        char first = text.charAt(at);
        if (first == '\'') {
            return string();
        }
        if (isDigit(first) || first == '.' && at + 1 < text.length() && isDigit(text.charAt(at + 1))) {
            return number();
        }
        if (Character.isJavaIdentifierStart(text.codePointAt(at))) {
            return word();
        }
        return symbol(first);
    }

    private static boolean isWhitespace(char c) {
        return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f';
    }

    private static boolean isDigit(char c) {
        return c >= '0' && c <= '9';
    }

    private SelectorToken string() throws InvalidSelectorException {
        int begin = at;
        StringBuilder characters = new StringBuilder();
        for (at++; at < text.length(); at++) {
            char c = text.charAt(at);
            if (c == '\'') {
                if (at + 1 == text.length() || text.charAt(at + 1) != '\'') {
                    at++;
                    return new SelectorToken(Kind.STRING, characters.toString(), begin);
                }
                at++;
            }
            characters.append(c);
        }
        throw new InvalidSelectorException("unterminated string literal", begin);
    }

    /** Scans leniently; malformed numbers are reported when the literal is parsed. */
    private SelectorToken number() {
        int begin = at;
        boolean hexadecimal = text.startsWith("0x", begin) || text.startsWith("0X", begin);
        while (at < text.length()) {
            char c = text.charAt(at);
            boolean sign = (c == '+' || c == '-') && !hexadecimal && isExponent(text.charAt(at - 1)) && at > begin;
            if (c != '.' && !sign && !Character.isLetterOrDigit(c) && c != '_' && c != '$') {
                break;
            }
            at++;
        }
        return new SelectorToken(Kind.NUMBER, text.substring(begin, at), begin);
    }

    private static boolean isExponent(char c) {
        return c == 'e' || c == 'E';
    }

    private SelectorToken word() {
        int begin = at;
        while (at < text.length()) {
            int c = text.codePointAt(at);
            if (!Character.isJavaIdentifierPart(c) || Character.isIdentifierIgnorable(c)) {
                break;
            }
            at += Character.charCount(c);
        }
        String word = text.substring(begin, at);
        String upperCase = word.toUpperCase(Locale.ROOT);
        return KEYWORDS.contains(upperCase) && isAscii(word)
                ? new SelectorToken(Kind.KEYWORD, upperCase, begin)
                : new SelectorToken(Kind.IDENTIFIER, word, begin);
    }

    /** Some non-ASCII letters have ASCII upper-case forms and must not match keywords. */
    private static boolean isAscii(String word) {
        return word.chars().allMatch(c -> c < 128);
    }

    private SelectorToken symbol(char first) throws InvalidSelectorException {
        String symbol = String.valueOf(first);
        if (text.startsWith("<>", at) || text.startsWith("<=", at) || text.startsWith(">=", at)) {
            symbol = text.substring(at, at + 2);
        } else if ("=<>+-*/%(),".indexOf(first) < 0) {
            throw new InvalidSelectorException(
                    text.startsWith("!=", at)
                            ? "!= is not supported; use <>"
                            : first == '"'
                                    ? "use single quotes for strings and no quotes for property names"
                                    : "unexpected character " + printable(text.codePointAt(at)),
                    at);
        }
        SelectorToken token = new SelectorToken(Kind.SYMBOL, symbol, at);
        at += symbol.length();
        return token;
    }

    private static String printable(int character) {
        return Character.isISOControl(character) || Character.isIdentifierIgnorable(character)
                || Character.getType(character) == Character.SURROGATE
                        ? "U+%04X".formatted(character)
                        : Character.toString(character);
    }
}
