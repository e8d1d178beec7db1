package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** A String, Boolean, Long or Double constant. */
record Literal(Object constant) implements Expression {

    @Override
    public Object value(Message message) {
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
