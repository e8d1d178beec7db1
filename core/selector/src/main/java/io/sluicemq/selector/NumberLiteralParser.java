package io.sluicemq.selector;

import java.util.regex.Pattern;

/** Parses numeric literals, which use Java syntax (§3.8.1.1). */
final class NumberLiteralParser {

    private static final Pattern DECIMAL = Pattern.compile("(0|[1-9][0-9]*)[lL]?");
    private static final Pattern HEXADECIMAL = Pattern.compile("0[xX][0-9a-fA-F]+[lL]?");
    private static final Pattern OCTAL = Pattern.compile("0[0-7]+[lL]?");
    private static final Pattern APPROXIMATE =
            Pattern.compile("([0-9]+\\.[0-9]*|\\.[0-9]+|[0-9]+(?=[eEfFdD]))([eE][+-]?[0-9]+)?[fFdD]?");
    private static final int HEX = 16;
    private static final int OCT = 8;

    private NumberLiteralParser() {}

    /**
     * Returns a Long or a Double. The suffix {@code f} rounds to float precision.
     *
     * @param negated whether a minus sign precedes the token; {@code Long.MIN_VALUE} has no positive counterpart
     */
    static Object parse(SelectorToken token, boolean negated) throws InvalidSelectorException {
        String text = token.text();
        try {
            if (DECIMAL.matcher(text).matches()) {
                return Long.parseLong((negated ? "-" : "") + withoutSuffix(text));
            }
            if (HEXADECIMAL.matcher(text).matches()) {
                return signed(Long.parseUnsignedLong(withoutSuffix(text.substring(2)), HEX), negated);
            }
            if (OCTAL.matcher(text).matches()) {
                return signed(Long.parseUnsignedLong(withoutSuffix(text), OCT), negated);
            }
        } catch (NumberFormatException _) {
            throw new InvalidSelectorException("the number " + token.description() + " does not fit into 64 bits",
                    token.position());
        }
        if (!APPROXIMATE.matcher(text).matches()) {
            throw new InvalidSelectorException(token.description() + " is not a number", token.position());
        }
        char last = text.charAt(text.length() - 1);
        double value;
        if (last == 'f' || last == 'F') {
            value = Float.parseFloat(text);
        } else {
            value = Double.parseDouble(text);
        }
        if (Double.isInfinite(value)) {
            throw new InvalidSelectorException("the number " + token.description() + " is too large", token.position());
        }
        return negated ? -value : value;
    }

    private static long signed(long value, boolean negated) {
        return negated ? -value : value;
    }

    private static String withoutSuffix(String text) {
        char last = text.charAt(text.length() - 1);
        return last == 'l' || last == 'L' ? text.substring(0, text.length() - 1) : text;
    }
}
