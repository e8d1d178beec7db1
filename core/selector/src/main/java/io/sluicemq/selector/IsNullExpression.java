package io.sluicemq.selector;

/** IS [NOT] NULL (§3.8.1.2): never unknown. */
record IsNullExpression(IdentifierExpression identifier, boolean negated) implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        return (identifier.evaluate(message) == null) != negated;
    }
}
