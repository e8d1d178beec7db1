package io.sluicemq.broker.settings;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.topology.QueueRole;
import io.sluicemq.api.topology.ServiceNames;

/**
 * The names that belong to each role. No queue is created under a name of another role, so the broker can look up its own
 * queues, and the journal need not store a role. Any other code asks the queue for its role.
 */
public final class ReservedQueueNames {

    private ReservedQueueNames() {}

    /** Returns {@link QueueRole#CLIENT} for a name that is not reserved. */
    public static QueueRole roleOf(String name) {
        if (name.startsWith(DeferralQueue.PREFIX)) {
            return QueueRole.DEFERRAL;
        } else if (name.startsWith(BridgeQueueSpec.PREFIX)) {
            return QueueRole.LINK;
        } else if (name.startsWith(SessionQueues.PREFIX)) {
            return QueueRole.SESSION;
        } else if (name.startsWith(HistorySettings.PREFIX)) {
            return QueueRole.HISTORY;
        }
        return name.equals(ServiceNames.RETAINED_QUEUE) ? QueueRole.RETAINED : QueueRole.CLIENT;
    }
}
