package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** A reference to a message property or header field. */
record IdentifierExpression(String name) implements SelectorExpression {

    @Override
    public Object evaluate(Message message) {
        return message.format().selectorValue(message, name);
    }

    @Override
    public Type type() {
        return Type.ANY;
    }
}
