package io.sluicemq.selector;

/** NOT (§3.8.1.2): unknown stays unknown. */
record NotExpression(SelectorExpression condition) implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        Boolean truth = SelectorExpression.asBoolean(condition.evaluate(message));
        return truth == null ? null : !truth;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
