package io.sluicemq.broker.feature.history;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.api.message.SavedCopy;
import io.sluicemq.api.topology.QueueOperation;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.settings.HistorySettings;
import org.jspecify.annotations.Nullable;

/**
 * Saves copies of one queue's messages as they leave it. The record that a history keeps of a send ages from that send,
 * and lacks what the message has acquired since, such as its dead-letter events.
 */
@LoopOwned
final class MessageSaver {
    /** The bit of a tag that marks the copies of messages that arrived while a purge was saving their queue. */
    static final long ARRIVAL = 1;

    enum Result {
        SAVED,
        /** The journal has no capacity now. */
        RETRY,
        IMPOSSIBLE
    }

    private final QueueState queue;
    private final HistoryRecorder recorder;

    MessageSaver(QueueState queue, HistoryRecorder recorder) {
        this.queue = queue;
        this.recorder = recorder;
    }

    /**
     * Returns the ID under which a history records the message, or null if none does.
     *
     * @param own the queue's history, which adopts a message that is older than it or whose history is gone
     */
    @Nullable
    HistoryId idOf(Message message, @Nullable HistorySettings own) {
        if (message.historyId() instanceof HistoryId id && recorder.catalog().find(id.history()) != null) {
            return id;
        }
        return own == null || recorder.catalog().find(own.key()) == null ? null : recorder.newId(own);
    }

    /** Returns whether the events and the record of the message's send may be discarded too early. */
    boolean isOld(Message message, HistoryId id, long nowMillis) {
        return recorder.catalog().find(id.history()) instanceof MessageHistory history
                && nowMillis - message.publishedMillis() > history.settings().graceMillis();
    }

    /** Returns whether a replay needs a copy of a message that leaves for this reason. It may be a placeholder. */
    boolean needsCopy(Message message, RemovalReason reason, long nowMillis) {
        // A stream keeps its messages itself, and a message that is passed on continues in its next queue.
        if (reason == RemovalReason.CORRUPT || !queue.kind().allows(QueueOperation.PURGE)
                || (reason == RemovalReason.MOVED && queue.kind().disposal().passesOn())) {
            return false;
        }
        return reason == RemovalReason.DELETED || (message.historyId() instanceof HistoryId id
                && (differsFromSend(message) || isOld(message, id, nowMillis)));
    }

    static boolean differsFromSend(Message message) {
        return message.arrivals() != null || (message.historyId() instanceof HistoryId id && id.hop() > 0);
    }

    /** A message that passes a queue repeatedly has another tag each time, so that a replay selects one copy. */
    @SuppressWarnings("EnumOrdinal") // a tag is opaque
    long tagOf(HistoryId id, RemovalReason reason) {
        return id.hop() == Short.MAX_VALUE
                ? newTag()
                : ((queue.id() << Byte.SIZE | reason.ordinal()) << Short.SIZE | id.hop()) << 1;
    }

    long newTag() {
        return recorder.newNumber() << 1;
    }

    Result save(Message message, HistoryId id, long tag, int failedDeliveries) {
        if (!(recorder.catalog().find(id.history()) instanceof MessageHistory history)) {
            return Result.IMPOSSIBLE;
        }
        if (message.chunks() instanceof ChunkedBody body && (recorder.omitsLargeBodies() || !body.retain())) {
            return Result.IMPOSSIBLE;
        }
        try {
            Message copy = message.restored(queue.loop().currentTimeMillis()).forQueue(queue.id()).historyId(id)
                    .savedCopy(new SavedCopy(tag, message.publishedMillis(), failedDeliveries));
            if (!recorder.storage().journal().fits(copy, 1)) {
                return Result.IMPOSSIBLE;
            }
            // Nobody waits for a copy, so it must not delay the confirms of others.
            return !recorder.storage().journal().isBacklogged() && recorder.tryWrite(history.messages(), copy)
                    ? Result.SAVED
                    : Result.RETRY;
        } finally {
            message.releaseBody();
        }
    }
}
