package io.sluicemq.broker.capacity;

import io.sluicemq.api.admin.Policy;
import java.util.Map;
import java.util.function.Predicate;

/**
 * A validated {@link Policy}. Two instances are equal if their sources are.
 *
 * @param pattern tests a name; thread-safe
 * @param arguments the queue and exchange arguments that have the effect of the definition
 */
public record AddressPolicy(Policy source, Predicate<String> pattern, Map<String, Object> arguments) {

    /** @param kind {@code exchanges}, {@code classic_queues} or {@code quorum_queues} */
    boolean matches(String kind, String name) {
        String target = source.applyTo();
        return (target.equals("all") || kind.endsWith(target)) && pattern.test(name);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof AddressPolicy policy && source.equals(policy.source);
    }

    @Override
    public int hashCode() {
        return source.hashCode();
    }
}
