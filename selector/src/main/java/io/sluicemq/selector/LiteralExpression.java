package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** A String, Boolean, Long or Double constant. */
record LiteralExpression(Object constant) implements SelectorExpression {

    @Override
    public Object evaluate(Message message) {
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
