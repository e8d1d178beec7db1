package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** A reference to a message property or header field. */
record Identifier(String name) implements Expression {

    @Override
    public Object value(Message message) {
        return message.format().selectable(message, name);
    }

    @Override
    public Type type() {
        return Type.ANY;
    }
}
