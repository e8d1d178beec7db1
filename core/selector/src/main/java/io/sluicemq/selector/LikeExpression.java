package io.sluicemq.selector;

import org.jspecify.annotations.Nullable;

/**
 * [NOT] LIKE (§3.8.1.2): unknown if the property is absent. A value that is not a string matches no pattern, as in
 * ActiveMQ, Artemis and Qpid Broker-J.
 */
record LikeExpression(IdentifierExpression identifier, boolean negated, LikePattern pattern)
        implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        Object value = identifier.evaluate(message);
        if (value == null) {
            return null;
        }
        return (value instanceof String string && pattern.matches(string)) != negated;
    }
}
