package io.sluicemq.broker.flow.deadletter;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Completion;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RejectionDetails;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.TransferSource;
import io.sluicemq.broker.queue.Queue;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A message that has left its queue and has not reached its dead-letter target.
 *
 * @param position the journal position, or negative; the record is removed after the copy is appended
 * @param completion has one obligation met when the move is durable; may be null
 * @param charged whether the message still counts in its queue's accounts
 * @param full the targets that have had no capacity for the message; null unless it {@link #bypassesFullTargets}
 * @param limited whether a shared limit has had no capacity for the copies of a due message
 */
record SourceMessage(
        Queue queue, Message message, DeadLetterEvent.Reason reason, RejectionDetails rejection, long position,
        int portion,
        @Nullable Completion completion, boolean charged, @Nullable Set<QueueProxy> full, boolean limited) {

    /** Describes a message that has just left its queue. */
    SourceMessage(Queue queue, Message message, DeadLetterEvent.Reason reason, RejectionDetails rejection,
            long position, int portion, @Nullable Completion completion) {
        this(queue, message, reason, rejection, position, portion, completion, true,
                DueMessages.routes(queue) ? Set.of() : null, false);
    }

    /** Returns whether the message enters the overdue queue of a full target instead of waiting for it. */
    boolean bypassesFullTargets() {
        return full != null;
    }

    SourceMessage withFull(QueueProxy target) {
        Set<QueueProxy> all = new HashSet<>(requireNonNull(full));
        all.add(target);
        return new SourceMessage(queue, message, reason, rejection, position, portion, completion, charged, all,
                limited);
    }

    SourceMessage withLimitReached() {
        return new SourceMessage(queue, message, reason, rejection, position, portion, completion, charged, full, true);
    }

    SourceMessage waitingForFullTargets() {
        return new SourceMessage(queue, message, reason, rejection, position, portion, completion, charged, null,
                false);
    }

    /** Returns what makes the record of its copy remove it from its queue atomically; null if it has no record. */
    @Nullable
    TransferSource removal() {
        return position == BrokerJournal.NONE
                ? null
                : new TransferSource(queue.id(), queue.persistence().deadLetterPosition(position));
    }

    SourceMessage uncharged() {
        return new SourceMessage(queue, message, reason, rejection, position, portion, completion, false, full,
                limited);
    }

    SourceMessage withoutCompletion() {
        return new SourceMessage(queue, message, reason, rejection, position, portion, null, charged, full, limited);
    }
}
