package io.sluicemq.base.option;

import java.util.List;

/**
 * A validation error in a configuration key or value.
 *
 * @param key the full key, such as {@code listeners.amqp.port}; empty if the error concerns no key
 * @param value the invalid value; null if it is secret or absent
 * @param expected a description of the valid values, or null
 * @param nearest the key that was probably intended, or null
 * @param message the complete one-line message, without the location
 */
public record Problem(Place place, String key, String value, String expected, String nearest, String message) {

    private static final int MAX_SHOWN = 60;

    public static Problem invalidValue(Place place, String key, Option<?> option, String value, String expected) {
        String shown = option.isSecret() ? null : shorten(value);
        String subject = shown == null ? key + " is not valid" : key + " is '" + shown + "'";
        return new Problem(place, key, shown, expected, null, subject + ": expected " + expected);
    }

    /** Reports a value that is missing or has the wrong structure, such as a list instead of a scalar. */
    public static Problem wrongShape(Place place, String key, String found, String expected) {
        return new Problem(place, key, null, expected, null, key + " is " + found + ": expected " + expected);
    }

    public static Problem unknownKey(Place place, String prefix, String key, List<String> known) {
        String shown = shorten(key);
        String nearest = Nearest.of(key, known).orElse(null);
        String where = prefix.isEmpty() ? "" : " in " + prefix;
        String expected = "one of " + String.join(", ", known);
        String hint = nearest == null ? "expected " + expected : "did you mean '" + nearest + "'?";
        String full = prefix.isEmpty() ? shown : prefix + "." + shown;
        return new Problem(place, full, null, expected, nearest, "unknown key '" + shown + "'" + where + ": " + hint);
    }

    public static Problem of(Place place, String key, String message) {
        return new Problem(place, key, null, null, null, message);
    }

    private static String shorten(String text) {
        String line = text.replaceAll("\\p{Cntrl}+", " ");
        return line.length() <= MAX_SHOWN ? line : line.substring(0, MAX_SHOWN) + "…";
    }

    /** {@code sluicemq.yaml:7:11: listeners.amqp.port is '70000': expected a whole number from 0 to 65535}. */
    @Override
    public String toString() {
        return place + ": " + message;
    }
}
