package io.sluicemq.api.value;

import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The text form of header values, for the protocols that lack their types. */
public final class ValueText {

    private static final Pattern ESCAPED = Pattern.compile("[\"\\\\\\p{Cc}\\p{Cs}\\p{IsNoncharacter_Code_Point}]");

    private ValueText() {}

    /** Returns Base64 for bytes, epoch milliseconds for a time, JSON for a list or map, and null for null. */
    public static @Nullable String of(@Nullable Object value) {
        return switch (simplify(value)) {
            case null -> null;
            case String text -> text;
            case Number number -> number.toString();
            case Object other -> json(other);
        };
    }

    /** Returns JSON (RFC 8259) without control characters or non-characters. */
    public static String json(@Nullable Object value) {
        return append(new StringBuilder(), value).toString();
    }

    /** Returns null, a String, a Boolean, a Number, or a List or Map whose elements are unchanged. */
    public static @Nullable Object simplify(@Nullable Object value) {
        return switch (value) {
            case List<?> list -> list;
            case Map<?, ?> map -> map;
            case Array array -> array.elements();
            case Described described -> simplify(described.value());
            case Instant time -> time.toEpochMilli();
            case Timestamp time -> simplify(FieldValueConverter.instant(time));
            case Binary binary -> Base64.getEncoder().encodeToString(binary.bytes());
            case null, default -> {
                Object field = FieldValueConverter.toField(value, 1);
                yield field instanceof UnsignedInteger number ? (Object) number.value() : field;
            }
        };
    }

    private static StringBuilder append(StringBuilder out, @Nullable Object value) {
        int start = out.length() + 1;
        return switch (simplify(value)) {
            case null -> out.append("null");
            case Boolean flag -> out.append(flag);
            case Number number when Double.isFinite(number.doubleValue()) -> out.append(number);
            case List<?> list -> {
                out.append('[');
                list.forEach(element -> append(out.append(out.length() > start ? "," : ""), element));
                yield out.append(']');
            }
            case Map<?, ?> map -> {
                out.append('{');
                map.forEach((key, element) -> {
                    quote(out.append(out.length() > start ? "," : ""), keyText(key));
                    append(out.append(':'), element);
                });
                yield out.append('}');
            }
            case Object other -> quote(out, other.toString());
        };
    }

    /** A compound key is not JSON, because each level of such keys would double the number of escapes. */
    private static String keyText(@Nullable Object key) {
        return String.valueOf(simplify(key));
    }

    private static StringBuilder quote(StringBuilder out, String text) {
        Matcher special = ESCAPED.matcher(text);
        out.append('"');
        while (special.find()) {
            special.appendReplacement(out, "");
            special.group().chars().forEach(unit -> out.append('\\')
                    .append(unit == '"' || unit == '\\'
                            ? Character.toString(unit)
                            : "u" + HexFormat.of().toHexDigits((char) unit)));
        }
        return special.appendTail(out).append('"');
    }
}
