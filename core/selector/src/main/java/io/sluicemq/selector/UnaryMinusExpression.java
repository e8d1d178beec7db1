package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** Arithmetic negation: null for a non-numeric operand. */
record UnaryMinusExpression(SelectorExpression operand) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        if (!(message.numeric(operand.evaluate(message)) instanceof Number number) || !NumericTypes.isNumber(number)) {
            return null;
        }
        if (NumericTypes.isExact(number)) {
            return -number.longValue();
        }
        return -number.doubleValue();
    }

    @Override
    public Type type() {
        return Type.NUMBER;
    }
}
