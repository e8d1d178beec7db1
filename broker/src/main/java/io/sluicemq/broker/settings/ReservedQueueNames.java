package io.sluicemq.broker.settings;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.ServiceNames;

/**
 * The names that belong to each kind. No queue is created under a name of another kind, so the broker can look up its own
 * queues, and the journal need not store a kind. Any other code asks the queue for its kind.
 */
public final class ReservedQueueNames {

    private ReservedQueueNames() {}

    /** Returns {@link QueueKind#CLIENT} for a name that is not reserved. */
    public static QueueKind kindOf(String name) {
        if (name.startsWith(DeferralQueue.PREFIX)) {
            return QueueKind.DEFERRAL;
        } else if (name.startsWith(BridgeQueueSpec.PREFIX)) {
            return QueueKind.LINK;
        } else if (name.startsWith(SessionQueues.PREFIX)) {
            return QueueKind.SESSION;
        } else if (name.startsWith(HistorySettings.PREFIX)) {
            return QueueKind.HISTORY;
        }
        return name.equals(ServiceNames.RETAINED_QUEUE) ? QueueKind.RETAINED : QueueKind.CLIENT;
    }
}
