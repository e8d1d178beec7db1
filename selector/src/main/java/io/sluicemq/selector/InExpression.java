package io.sluicemq.selector;

import java.util.Set;

/** [NOT] IN (§3.8.1.2): unknown if the property is absent. */
record InExpression(IdentifierExpression identifier, boolean negated, Set<String> strings)
        implements SelectorExpression {

    @Override
    public Object evaluate(SelectorInput message) {
        Object value = identifier.evaluate(message);
        if (value == null) {
            return null;
        }
        return (value instanceof String string && strings.contains(string)) != negated;
    }

    @Override
    public Type type() {
        return Type.BOOLEAN;
    }
}
