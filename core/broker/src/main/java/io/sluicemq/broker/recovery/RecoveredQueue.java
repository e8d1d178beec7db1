package io.sluicemq.broker.recovery;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A queue as replayed from the journal. See {@link TopologyRecord.QueueDeclared} for the components. */
public record RecoveredQueue(String host, long id, QueueSpec spec, @Nullable String declaredBy,
        Ownership ownership, String application, boolean readerOnly, RecoveredMessages messages) {

    /** Selectors are parsed later, when the queue is created and the parser is available. */
    static final Function<String, @Nullable MessageFilter> NO_FILTER_YET = text -> null;

    /**
     * @param own replaces the queue's selector, unless it is null
     * @throws IllegalArgumentException if the queue's selector cannot be parsed
     */
    public QueueOptions optionsWith(@Nullable Function<String, @Nullable MessageFilter> filters,
            @Nullable MessageFilter own) {
        try {
            return own != null
                    ? QueueOptions.parseWithFilter(spec, host, own)
                    : QueueOptions.parse(spec, host, filters);
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            throw new IllegalArgumentException(
                    "recovered queue '" + spec.name() + "' has unsupported arguments: " + e.error(), e);
        }
    }

    /** Returns the definition as the journal stores it: a tombstone is not durable. */
    TopologyRecord.QueueDeclared declaration() {
        return new TopologyRecord.QueueDeclared(host, id, spec.name(), !messages.isQueueDeleted(), spec.exclusive(),
                spec.autoDelete(), declaredBy, spec.arguments(), ownership, application, readerOnly);
    }
}
