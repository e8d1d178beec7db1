package io.sluicemq.broker.host;

import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.SubscriptionQueueName;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.recovery.RecoveredQueue;

/** Derives the kind and owner of a queue from a journal that does not record them. The next checkpoint does. */
final class RecoveredOwnership {

    private RecoveredOwnership() {}

    static Ownership of(RecoveredQueue queue) {
        QueueSpec spec = queue.spec();
        if (queue.ownership() instanceof Ownership recorded) {
            return recorded;
        } else if (spec.kind() == QueueKind.DEFERRAL || spec.kind() == QueueKind.LINK) {
            return Ownership.INTERNAL;
        } else if (!spec.arguments().containsKey(QueueSpec.SUBSCRIPTION_TOPIC)) {
            return Ownership.ORDINARY;
        }
        return SubscriptionQueueName.isDurable(spec.name())
                && queue.declaredBy() instanceof String user
                && !user.equals(BrokerQueueOwner.USER) ? Ownership.subscription(user) : Ownership.ADDRESS_QUEUE;
    }
}
