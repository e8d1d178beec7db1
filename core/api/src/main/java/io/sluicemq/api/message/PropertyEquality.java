package io.sluicemq.api.message;

import io.sluicemq.base.KeyOrder;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The condition that a property has a certain value, as the key of an index. Values that a selector can consider equal
 * have the same key, such as {@code 7}, {@code 7.0} and {@code '7'}. An index therefore only finds candidates, whose
 * selectors must still be evaluated.
 *
 * @param key a String or Double
 */
public record PropertyEquality(String identifier, Object key) implements Comparable<PropertyEquality> {

    public static final String MESSAGE_ID = "JMSMessageID";
    public static final String CORRELATION_ID = "JMSCorrelationID";

    /** From here on, a double stands for several integers. */
    private static final double MAX_EXACT = 0x1p53;

    private static final int MAX_NUMBER_LENGTH = 64;
    private static final Pattern INTEGER = Pattern.compile("[-+]?\\d{1,18}");
    private static final Pattern DECIMAL = Pattern.compile("[-+]?(\\d++\\.?\\d*+|\\.\\d++)([eE][-+]?\\d++)?");

    /** Returns the equality that holds for a property's value, or null if the value equals no literal. */
    public static @Nullable PropertyEquality of(String identifier, @Nullable Object value) {
        return switch (isLargeNumber(value) ? value : toNumber(value)) {
            case Number number -> new PropertyEquality(identifier, number.doubleValue() + 0.0); // -0.0 equals 0.0
            case Boolean truth -> new PropertyEquality(identifier, truth.toString());
            case String text -> new PropertyEquality(identifier, text);
            case null, default -> null;
        };
    }

    /** Returns whether a number and its text have different keys, which keeps long numeric IDs distinct. */
    public static boolean isLargeNumber(@Nullable Object value) {
        return toNumber(value) instanceof Number number && Math.abs(number.doubleValue()) >= MAX_EXACT;
    }

    /** Converts numeric text to a Long or Double, and returns any other value. See {@link MessageFilter#CONVERT_TEXT}. */
    public static @Nullable Object toNumber(@Nullable Object value) {
        if (!(value instanceof String text) || text.isEmpty() || text.length() > MAX_NUMBER_LENGTH
                || text.charAt(0) > '9') {
            return value;
        }
        if (INTEGER.matcher(text).matches()) {
            return Long.valueOf(text);
        }
        return DECIMAL.matcher(text).matches() ? Double.valueOf(text) : value;
    }

    @Override
    public int compareTo(PropertyEquality other) {
        return KeyOrder.compareComponents(this, other);
    }
}
