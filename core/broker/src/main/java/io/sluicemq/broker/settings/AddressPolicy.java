package io.sluicemq.broker.settings;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Kind;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A validated {@link PolicyDefinition}. Two instances are equal if their sources are.
 *
 * @param pattern tests a name; thread-safe
 * @param instructions the most steps that the pattern takes for each character of a name
 * @param arguments the queue and exchange arguments that have the effect of the definition
 */
public record AddressPolicy(PolicyDefinition source, Predicate<String> pattern, int instructions,
        Map<String, Object> arguments) {

    /** Creates a policy whose pattern takes one step for each character. */
    public AddressPolicy(PolicyDefinition source, Predicate<String> pattern, Map<String, Object> arguments) {
        this(source, pattern, 1, arguments);
    }

    /** As in RabbitMQ, a whole policy skips a queue whose type lacks one of its keys. */
    boolean matches(Target target, String name) {
        if (!target.isSelectedBy(source.applyTo())) {
            return false;
        }
        for (String key : source.definition().keySet()) {
            if (CompatibilityTable.find(Kind.POLICY_KEY, key, target) instanceof CompatibilityEntry entry
                    && entry.isRefused()) {
                return false;
            }
        }
        return pattern.test(name);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof AddressPolicy policy && source.equals(policy.source);
    }

    @Override
    public int hashCode() {
        return source.hashCode();
    }
}
