package io.sluicemq.selector;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.MessageProperties;
import io.sluicemq.api.message.PropertyEquality;
import org.jspecify.annotations.Nullable;

/** The message of one evaluation. */
record SelectorInput(MessageProperties properties, boolean convertsText) {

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
        return convertsText ? PropertyEquality.toNumber(value) : value;
    }
}
