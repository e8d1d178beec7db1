package io.sluicemq.selector;

import io.sluicemq.api.Message;

/** IS [NOT] NULL (§3.8.1.2): never unknown. */
record IsNullExpression(IdentifierExpression identifier, boolean negated) implements SelectorExpression {

    @Override
    public Object evaluate(Message message) {
        return (identifier.evaluate(message) == null) != negated;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
