package io.sluicemq.selector;

import io.sluicemq.selector.ComparisonExpression.Operator;
import org.jspecify.annotations.Nullable;

/**
 * [NOT] BETWEEN (§3.8.1.2): {@code low <= v AND v <= high}, or {@code v < low OR v > high} if negated. Both forms are
 * false for non-numeric values.
 */
record BetweenExpression(SelectorExpression operand, boolean negated, SelectorExpression low, SelectorExpression high)
        implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Object value = message.numeric(operand.evaluate(message));
        if (value == null) {
            return null;
        }
        // Either bound can decide the result while the other is unknown.
        Boolean first = (negated ? Operator.LESS : Operator.GREATER_OR_EQUAL)
                .compare(value, message.numeric(low.evaluate(message)));
        if (first != null && first == negated) {
            return first;
        }
        Boolean second = (negated ? Operator.GREATER : Operator.LESS_OR_EQUAL)
                .compare(value, message.numeric(high.evaluate(message)));
        if (second != null && second == negated) {
            return second;
        }
        return first == null || second == null ? null : second;
    }
}
