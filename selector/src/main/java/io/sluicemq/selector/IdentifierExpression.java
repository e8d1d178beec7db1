package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/** A reference to a message property or header field; {@code index} numbers the distinct names of a selector. */
record IdentifierExpression(String name, int index) implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        return message.value(name, index);
    }

    @Override
    public Type type() {
        return Type.ANY;
    }
}
