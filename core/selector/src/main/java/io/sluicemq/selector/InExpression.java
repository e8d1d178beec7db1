package io.sluicemq.selector;

import java.util.Set;
import org.jspecify.annotations.Nullable;

/** [NOT] IN (§3.8.1.2): unknown if the property is absent or not a string. */
record InExpression(IdentifierExpression identifier, boolean negated, Set<String> strings)
        implements SelectorExpression {

    @Override
    public @Nullable Object evaluate(SelectorInput message) {
        return identifier.evaluate(message) instanceof String string ? strings.contains(string) != negated : null;
    }
}
