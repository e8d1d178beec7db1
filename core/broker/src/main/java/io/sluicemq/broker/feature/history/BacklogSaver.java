package io.sluicemq.broker.feature.history;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageState;
import io.sluicemq.api.admin.PurgePreview;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.SavedCopy;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.MessageScan;
import io.sluicemq.broker.queue.MessageScan.Match;
import io.sluicemq.broker.queue.MessageScan.Place;
import io.sluicemq.broker.queue.MessageScan.Slice;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.HistorySettings;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Saves the ready and scheduled messages of a queue, in their order, before a purge or deletion discards them without a
 * read. The queue keeps working meanwhile, except that no scheduled message becomes due. A replay ignores the copies unless the purge follows and names their tag.
 */
@LoopOwned
final class BacklogSaver {
    private static final int SLICE = 256;
    private static final long STALL_SECONDS = 10;
    private static final Set<MessageState> STATES =
            EnumSet.of(MessageState.DELAYED, MessageState.READY, MessageState.SCHEDULED);

    private final Queue queue;
    private final QueueTracer tracer;
    private final HistoryRecorder recorder;
    private final MessageSaver saver;
    private final long tag;
    private final MessageScan scan;
    private final List<Consumer<@Nullable BrokerError>> waiting = new ArrayList<>(1);
    private final ArrayDeque<Match> unsaved = new ArrayDeque<>();
    private final IdentityHashMap<Message, HistoryId> ids = new IdentityHashMap<>();
    private final BacklogIds backlogIds;
    private Loop.@Nullable Timer timeout;
    private boolean hasMore = true;
    private boolean ended;

    BacklogSaver(Queue queue, QueueTracer tracer, HistoryRecorder recorder, MessageSaver saver, BacklogIds backlogIds) {
        this.backlogIds = backlogIds;
        this.queue = queue;
        this.tracer = tracer;
        this.recorder = recorder;
        this.saver = saver;
        this.tag = saver.newTag();
        this.scan = queue.scan(MessageSelection.ALL.in(STATES).and(this::onExamined), null, "", null,
                Long.hashCode(tag));
    }

    long tag() {
        return tag;
    }

    /** Returns the ID of a saved message that does not carry it, or null. */
    @Nullable
    HistoryId adoptedId(Place place) {
        return backlogIds.find(place);
    }

    /** Says whether a purge could be undone now. */
    static PurgePreview preview(Queue queue, @Nullable HistorySettings own, HistoryRecorder recorder) {
        String obstacle;
        if (!ReplayOperation.canRestore(queue.kind())) {
            obstacle = "messages cannot be replayed into this kind of queue";
        } else if (own == null || recorder.catalog().find(own.key()) == null) {
            String subject = queue.kind().disposal() == QueueKind.Disposal.ROUTE ? "the delayed exchange" : "the queue";
            obstacle = subject + (recorder.isObserving()
                    ? " has no history of its own (history-max-age), so only messages that another history"
                            + " has recorded may be restored"
                    : " has no history (history-max-age)");
        } else if (queue.gauges().pendingDeadLetters() > 0) {
            obstacle = "a purge does not save the pending dead letters";
        } else if (recorder.omitsLargeBodies()) {
            obstacle = "the history has no memory for large messages";
        } else {
            obstacle = lackOfSpace(queue, own.maxSavedBytes(), recorder);
        }
        return new PurgePreview(messagesOf(queue) + queue.gauges().pendingDeadLetters(), bytesOf(queue),
                own == null || obstacle != null ? 0 : own.maxAgeMillis(), obstacle);
    }

    /** Returns why the backlog is too large to be saved, or null. */
    static @Nullable String lackOfSpace(Queue queue, long maxBytes, HistoryRecorder recorder) {
        long bytes = bytesOf(queue);
        if (bytes > maxBytes) {
            return "the messages exceed a third of history-max-size";
        }
        // An event is about as large as its message at most.
        return recorder.storage().disk().hasSpareBytes(2 * bytes)
                ? null
                : "a copy of the messages would fill more than half of the disk";
    }

    static long messagesOf(Queue queue) {
        return (long) queue.gauges().ready() + queue.gauges().delayed();
    }

    private static long bytesOf(Queue queue) {
        return queue.gauges().readyBytes() + queue.gauges().delayedBytes();
    }

    /** Runs the task when the messages are saved, or with the reason why they are not. The first call starts. */
    void await(Consumer<@Nullable BrokerError> then) {
        waiting.add(then);
        if (waiting.size() == 1) {
            advance();
        }
    }

    /** The event is recorded while the message is still in the queue, so that it precedes a delivery or removal. */
    private boolean onExamined(Message message) {
        Place place = scan.examinedPlace();
        if (ended || queue.isFrozen() || (place != null && !backlogIds.markExamined(place))
                || !(saver.idOf(message, tracer.settings()) instanceof HistoryId found)) {
            return false;
        }
        boolean isNew = !found.equals(message.historyId());
        HistoryId id = isNew && place != null ? backlogIds.adopt(place, found.history()) : found;
        ids.put(message, id);
        tracer.recordFound(HistoryEventKind.SAVED, id, message, Long.toString(tag));
        return true;
    }

    private void advance() {
        if (ended) {
            return;
        } else if (queue.isFrozen() || tracer.isStopping()) {
            end(new BrokerError.Unavailable("the virtual host is stopping or moving; no message was removed"));
            return;
        }
        while (unsaved.peek() instanceof Match match) {
            HistoryId id = requireNonNull(ids.get(match.message()));
            MessageSaver.Result result = saver.save(match.message(), id, tag,
                    match.redelivered() ? match.deliveryCount() : SavedCopy.NOT_DELIVERED);
            if (result == MessageSaver.Result.RETRY) {
                awaitJournal();
                return;
            } else if (result == MessageSaver.Result.IMPOSSIBLE) {
                recorder.onNotStored(id);
            }
            unsaved.remove().release();
            cancelTimeout();
        }
        ids.clear();
        if (hasMore) {
            scan.next(SLICE, this::onSlice);
        } else {
            end(null);
        }
    }

    /** A purge is the remedy for an unreadable index, so an error does not prevent it. The replay reports the loss. */
    private void onSlice(Slice slice) {
        unsaved.addAll(slice.matches());
        hasMore = slice.cursor() != null && slice.error() == null;
        advance();
    }

    private void awaitJournal() {
        if (timeout == null) {
            timeout = queue.loop().schedule(TimeUnit.SECONDS.toNanos(STALL_SECONDS),
                    () -> end(new BrokerError.Unavailable("the history could not save the messages, because the journal"
                            + " had no capacity for " + STALL_SECONDS + " s; no message was removed")));
        }
        if (recorder.storage().journal().isBacklogged()) {
            queue.journal().whenDurable(() -> queue.loop().execute(this::advance));
        } else {
            queue.journal().whenWritable(() -> queue.loop().execute(this::advance));
        }
    }

    private void cancelTimeout() {
        if (timeout != null) {
            timeout.cancel();
            timeout = null;
        }
    }

    private void end(@Nullable BrokerError refusal) {
        ended = true;
        cancelTimeout();
        unsaved.forEach(Match::release);
        unsaved.clear();
        waiting.forEach(each -> each.accept(refusal));
        tracer.onBacklogSaved();
        queue.resumeScheduled();
    }
}
