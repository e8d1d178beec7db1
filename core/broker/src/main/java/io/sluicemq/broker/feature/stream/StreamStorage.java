package io.sluicemq.broker.feature.stream;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.queue.QueueCoordinator;
import io.sluicemq.broker.queue.QueueStorage;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.queue.pending.QueueStore;
import io.sluicemq.broker.settings.options.ArgumentReader;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.List;

/** Keeps a queue's messages after their delivery, numbers them, and gives each consumer its own offset. */
public final class StreamStorage implements QueueStorage {
    /** The broker's own arguments that would remove or replace messages. The table of compatibility has RabbitMQ's. */
    private static final List<String> UNSUPPORTED = List.of("x-expiry-address", "x-last-value-key", "x-non-destructive",
            QueueOptions.DEFAULT_LAST_VALUE_KEY, QueueOptions.DEFAULT_NON_DESTRUCTIVE);

    @Override
    public void checkDeclaration(QueueSpec spec, QueueOptions options, String virtualHost)
            throws QueueOptions.InvalidQueueArgumentException {
        ArgumentReader in = QueueOptions.standardArguments(spec, virtualHost);
        if (!options.durable() || options.exclusive() || options.autoDelete() || options.deletedWithConnection()) {
            throw in.invalid(QueueSpec.TYPE, "a stream must be durable, not exclusive, not auto-delete");
        } else if (options.groupHeader() != null) {
            throw in.invalid(QueueSpec.TYPE, "a stream does not support message groups");
        }
        for (String name : UNSUPPORTED) {
            if (in.has(name)) {
                throw in.invalid(name, "this argument is not supported by a stream");
            }
        }
    }

    @Override
    public QueueStore newStore(QueueCoordinator queue) {
        return new StreamStore(queue);
    }

    @Override
    public RecoveredMessages newRecovery(QueueSpec spec, QueueOptions options) {
        return new RecoveredStream(spec, options);
    }
}
