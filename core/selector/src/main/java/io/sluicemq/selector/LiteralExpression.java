package io.sluicemq.selector;

/** A String, Boolean, Long or Double constant. */
record LiteralExpression(Object constant) implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        return constant;
    }

    @Override
    public Type type() {
        return switch (constant) {
            case String _ -> Type.STRING;
            case Boolean _ -> Type.BOOLEAN;
            default -> Type.NUMBER;
        };
    }
}
