package io.sluicemq.base.option;

import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A validation error in a configuration key or value.
 *
 * @param key the full key, such as {@code listeners.amqp.port}; empty if the error concerns no key
 * @param value the invalid value; null if it is secret or absent
 * @param expected a description of the valid values, or null
 * @param suggestion the key that was probably intended, or null
 * @param message the complete one-line message, without the location
 */
public record ConfigProblem(
        ConfigLocation location, String key, @Nullable String value, @Nullable String expected,
        @Nullable String suggestion, String message) {

    private static final int MAX_VALUE_LENGTH = 60;
    private static final Pattern URL_CREDENTIALS = Pattern.compile("^(\\w+://)?.*@", Pattern.DOTALL);

    public static ConfigProblem invalidValue(ConfigLocation location, String key, Option<?> option, String value,
            String expected) {
        String shown = option.isSecret() ? null : truncate(hideCredentials(value));
        String subject = shown == null ? key + " is not valid" : key + " is '" + shown + "'";
        return new ConfigProblem(location, key, shown, expected, null, subject + ": expected " + expected);
    }

    /** Reports a value that is missing or has the wrong structure, such as a list instead of a scalar. */
    public static ConfigProblem wrongShape(ConfigLocation location, String key, String found, String expected) {
        return new ConfigProblem(location, key, null, expected, null, key + " is " + found + ": expected " + expected);
    }

    public static ConfigProblem unknownKey(ConfigLocation location, String prefix, String key, List<String> known) {
        String shown = printableKey(key);
        String suggestion = SpellingSuggester.suggest(shown, known).orElse(null);
        String where = prefix.isEmpty() ? "" : " in " + prefix;
        String expected = "one of " + String.join(", ", known);
        String hint = suggestion == null ? "expected " + expected : "did you mean '" + suggestion + "'?";
        if (shown.endsWith(":***")) {
            hint = "expected a space after the colon";
        }
        String full = prefix.isEmpty() ? shown : prefix + "." + shown;
        return new ConfigProblem(location, full, null, expected, suggestion,
                "unknown key '" + shown + "'" + where + ": " + hint);
    }

    public static ConfigProblem of(ConfigLocation location, String key, String message) {
        return new ConfigProblem(location, key, null, null, null, message);
    }

    /** Masks a value that a typo has joined to its key, as in {@code password:secret} or {@code password=secret}. */
    public static String printableKey(String key) {
        return truncate(key.replaceFirst("(?s)([^\\p{L}\\w.-]).+", "$1***"));
    }

    /** Masks the user information and the query of anything that resembles a URL. */
    private static String hideCredentials(String value) {
        String masked = value.contains(":") ? URL_CREDENTIALS.matcher(value).replaceFirst("$1***@") : value;
        return masked.contains("://") ? masked.replaceFirst("(?s)\\?.*", "?***") : masked;
    }

    private static String truncate(String text) {
        String line = text.replaceAll("\\p{Cntrl}+", " ");
        return line.length() <= MAX_VALUE_LENGTH ? line : line.substring(0, MAX_VALUE_LENGTH) + "…";
    }

    /** {@code sluicemq.yaml:7:11: listeners.amqp.port is '70000': expected a whole number from 0 to 65535}. */
    @Override
    public String toString() {
        return location + ": " + message;
    }
}
