package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** A reference to a message property or header field. */
record IdentifierExpression(String name) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        return message.properties().get(name);
    }

    @Override
    public Type type() {
        return Type.ANY;
    }
}
