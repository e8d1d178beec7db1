package io.sluicemq.selector;

/** Arithmetic negation: null for a non-numeric operand. */
record UnaryMinusExpression(SelectorExpression operand) implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        Object value = operand.evaluate(message);
        if (!NumericTypes.isNumber(value)) {
            return null;
        }
        Number number = (Number) value;
        if (NumericTypes.isExact(value)) {
            return -number.longValue();
        }
        return -number.doubleValue();
    }

    @Override
    public Type type() {
        return Type.NUMBER;
    }
}
