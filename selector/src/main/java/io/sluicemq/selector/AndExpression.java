package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** Three-valued AND (§3.8.1.2). It takes any number of operands, so that long chains do not form deep trees. */
record AndExpression(SelectorExpression[] conditions) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Boolean result = Boolean.TRUE;
        for (SelectorExpression condition : conditions) {
            Boolean truth = SelectorExpression.asBoolean(condition.evaluate(message));
            if (truth == null) {
                result = null;
            } else if (!truth) {
                return Boolean.FALSE;
            }
        }
        return result;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
