package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/**
 * Three-valued AND or OR (§3.8.1.2). It takes any number of operands, so that long chains do not form deep trees.
 *
 * @param decisive the operand value that decides the result: false for AND, true for OR
 */
record JunctionExpression(SelectorExpression[] conditions, boolean decisive) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Boolean result = !decisive;
        for (SelectorExpression condition : conditions) {
            Boolean truth = SelectorExpression.asBoolean(condition.evaluate(message));
            if (truth == null) {
                result = null;
            } else if (truth == decisive) {
                return truth;
            }
        }
        return result;
    }
}
