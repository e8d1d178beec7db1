package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** NOT (§3.8.1.2): unknown stays unknown. */
record NotExpression(SelectorExpression condition) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Boolean truth = SelectorExpression.asBoolean(condition.evaluate(message));
        return truth == null ? null : !truth;
    }
}
