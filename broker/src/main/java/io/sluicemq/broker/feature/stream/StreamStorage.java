package io.sluicemq.broker.feature.stream;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.queue.QueueParts;
import io.sluicemq.broker.queue.QueueStorage;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.pending.QueueStore;
import io.sluicemq.broker.settings.options.QueueOptions;

/** Keeps a queue's messages after their delivery, numbers them, and gives each consumer its own offset. */
public final class StreamStorage implements QueueStorage {
    @Override
    public QueueStore newStore(QueueParts parts) {
        return new StreamStore(parts);
    }

    @Override
    public RecoveredMessages newRecovery(QueueSpec spec, QueueOptions options) {
        return new RecoveredStream(spec, options);
    }
}
