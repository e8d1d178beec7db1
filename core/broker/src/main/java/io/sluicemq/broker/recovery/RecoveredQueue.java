package io.sluicemq.broker.recovery;

import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.SelectorTooComplexException;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A queue as replayed from the journal; {@code declaredBy} is null if no user has declared it. */
public record RecoveredQueue(String host, long id, QueueSpec spec, @Nullable String declaredBy,
        Ownership ownership, RecoveredMessages messages) {

    /** The argument that names the declaring application. It exists only in the journal. */
    public static final String APPLICATION = "x-sluicemq-application";

    /** The argument that marks a subscription whose user may not stop its producers. It exists only in checkpoints. */
    public static final String READER_ONLY = "x-sluicemq-reader-only";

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
                    : QueueOptions.parse(spec, host, SelectorTooComplexException.ignoredBy(filters));
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            throw new IllegalArgumentException(
                    "recovered queue '" + spec.name() + "' has unsupported arguments: " + e.error(), e);
        }
    }

    /** Returns an empty string if the record has none. */
    public String application() {
        return spec.arguments().get(APPLICATION) instanceof String name ? name : "";
    }

    public boolean isReaderOnly() {
        return spec.arguments().containsKey(READER_ONLY);
    }

    /** Returns the queue with the arguments that its client declared. */
    public RecoveredQueue asDeclared() {
        Map<String, @Nullable Object> arguments = new LinkedHashMap<>(spec.arguments());
        arguments.remove(APPLICATION);
        arguments.remove(READER_ONLY);
        return new RecoveredQueue(host, id,
                new QueueSpec(spec.name(), spec.durable(), spec.exclusive(), spec.autoDelete(), arguments, spec.kind()),
                declaredBy, ownership, messages);
    }

    /** Returns the definition as the journal stores it: a tombstone is not durable. */
    QueueSpec recordedSpec() {
        return new QueueSpec(
                spec.name(), !messages.isQueueDeleted(), spec.exclusive(), spec.autoDelete(), spec.arguments(),
                spec.kind());
    }
}
