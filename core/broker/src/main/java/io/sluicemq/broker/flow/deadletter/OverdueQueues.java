package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import org.jspecify.annotations.Nullable;

/** Creates the queues in which the due messages of a delayed exchange wait for a full target or a shared limit. */
public interface OverdueQueues {

    /** Returns null if the queue does not exist and cannot be created now. A new one has the holder of {@code source}. */
    @Nullable
    QueueProxy openOverdueQueue(Queue source, QueueSpec spec);

    /** Returns whether that is temporary. If so, the held dead letters are retried afterwards. */
    boolean isPostponed();
}
