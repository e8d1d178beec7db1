package io.sluicemq.broker.settings;

import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import org.jspecify.annotations.Nullable;

/**
 * A queue or exchange, reduced to what selects its policies.
 *
 * @param target null if no policy can apply
 */
public record PolicySubject(@Nullable Target target, String name) {

    public static PolicySubject of(QueueSpec queue) {
        return new PolicySubject(
                queue.kind().policies() == QueueKind.Policies.NONE ? null : Target.ofQueueType(queue.type()),
                queue.name());
    }

    public static PolicySubject ofExchange(String name) {
        return new PolicySubject(name.isEmpty() ? null : Target.EXCHANGE, name);
    }

    public boolean isExchange() {
        return target == Target.EXCHANGE;
    }
}
