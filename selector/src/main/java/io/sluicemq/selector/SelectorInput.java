package io.sluicemq.selector;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The message of one evaluation. Each property is decoded at most once, however often the selector names it. */
final class SelectorInput {

    private static final Object ABSENT = new Object();
    private static final Object[] NO_CACHE = {};
    private static final int MAX_NUMBER_LENGTH = 64;
    private static final Pattern INTEGER = Pattern.compile("[-+]?\\d{1,18}");
    private static final Pattern DECIMAL = Pattern.compile("[-+]?(\\d++\\.?\\d*+|\\.\\d++)([eE][-+]?\\d++)?");

    private final Message message;
    private final Object[] cache;
    private final boolean convertsText;

    /** @param cacheSize exceeds the index of every name that is repeated */
    SelectorInput(Message message, int cacheSize, boolean convertsText) {
        this.convertsText = convertsText;
        this.message = message;
        this.cache = cacheSize == 0 ? NO_CACHE : new Object[cacheSize];
    }

    /** Returns an operand of a comparison with {@code other}; see {@link MessageFilter#CONVERT_TEXT}. */
    @Nullable
    Object comparedWith(@Nullable Object value, @Nullable Object other) {
        if (convertsText && other instanceof Boolean && ("true".equals(value) || "false".equals(value))) {
            return "true".equals(value);
        }
        return other instanceof Number ? numeric(value) : value;
    }

    /** Returns an operand of an arithmetic operation; see {@link MessageFilter#CONVERT_TEXT}. */
    @Nullable
    Object numeric(@Nullable Object value) {
        if (!convertsText || !(value instanceof String text) || text.length() > MAX_NUMBER_LENGTH) {
            return value;
        }
        if (INTEGER.matcher(text).matches()) {
            return Long.valueOf(text);
        }
        return DECIMAL.matcher(text).matches() ? Double.valueOf(text) : value;
    }

    /** Returns null if the message has no such property. */
    @Nullable
    Object value(String name, int index) {
        if (index < cache.length && cache[index] != null) {
            return ABSENT.equals(cache[index]) ? null : cache[index];
        }
        Object value = message.format().selectorValue(message, name);
        if (index < cache.length) {
            cache[index] = value == null ? ABSENT : value;
        }
        return value;
    }
}
