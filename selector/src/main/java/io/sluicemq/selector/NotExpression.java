package io.sluicemq.selector;

/** NOT (§3.8.1.2): unknown stays unknown. */
record NotExpression(SelectorExpression condition) implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        return of(condition.evaluate(message));
    }

    static Boolean of(Object value) {
        Boolean truth = SelectorExpression.asBoolean(value);
        return truth == null ? null : truth ? Boolean.FALSE : Boolean.TRUE;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
