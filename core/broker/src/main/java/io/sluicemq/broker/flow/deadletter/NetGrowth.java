package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.resource.container.DeadLetterWait.Cause;
import io.sluicemq.broker.resource.container.MessageContainer;
import io.sluicemq.broker.resource.disk.LoopDiskTracker;
import org.jspecify.annotations.Nullable;

/** The memory and disk space that a reroute needs beyond the amount that its original frees. */
enum NetGrowth {
    /** It is a move, and the copy is no larger. */
    NONE,
    /** It is a move that gains a header, or that changes between memory and disk. */
    HEADER,
    /** It has one target, but other queues keep the original. */
    ONE_COPY,
    /** It has several targets. */
    COPIES;

    static NetGrowth of(SourceMessage source, Message copy, int targets, boolean journaled) {
        Message original = source.message();
        boolean hasRecord = source.portion() > 0;
        if (targets > 1) {
            return COPIES;
        } else if (hasRecord ? isShared(original, source.portion()) : original.isFannedOut()) {
            return ONE_COPY;
        } else if (journaled != hasRecord) {
            return HEADER;
        }
        boolean larger = journaled
                ? lengthOf(copy) + TransferSource.BYTES > source.portion()
                : copy.memoryBytes() > original.memoryBytes();
        return larger ? HEADER : NONE;
    }

    /** Two queues have half of a record each. The margin covers the fields that only some records have. */
    private static boolean isShared(Message original, int portion) {
        return portion < lengthOf(original) / 4 * 3;
    }

    private static int lengthOf(Message message) {
        return MessageRecord.length(message, MessageRecord.names(message), 1);
    }

    boolean isMove() {
        return this == NONE || this == HEADER;
    }

    /** Returns why a message with this growth must wait for a target, or null. */
    @Nullable
    Cause obstacleIn(Queue target, Queue source, boolean persistent, LoopDiskTracker disk) {
        if (this == NONE) {
            return null;
        } else if (target.disk().blocks(target.journals(persistent)) && !mayBorrow(target, source, disk)) {
            return Cause.DISK;
        }
        return memoryObstacleIn(target);
    }

    static @Nullable Cause memoryObstacleIn(Queue target) {
        return target.alarm().blocksProducers() ? Cause.MEMORY : target.alarm().isCongested() ? Cause.CONGESTION : null;
    }

    private boolean mayBorrow(Queue target, Queue source, LoopDiskTracker disk) {
        if (isMove()) {
            return disk.admitsMove(source, target);
        }
        MessageContainer full = target.disk().blockedBy();
        // The copy that returns to its source through a retry queue is that queue's own backlog.
        return (full == null || (this == ONE_COPY && full == source)) && !disk.limitsNetGrowth(target.disk());
    }

    /** Estimates what the record of a single copy adds to the journal. */
    int addedBytes(Message original, Message copy) {
        return isMove() ? headerBytes(original, copy) : lengthOf(copy);
    }

    /** Returns how much longer the record of the copy is than that of the original. */
    static int headerBytes(Message original, Message copy) {
        return Math.max(0, lengthOf(copy) - lengthOf(original));
    }
}
