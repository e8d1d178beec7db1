package io.sluicemq.broker.feature.history;

import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageTrace;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.session.Authorizer;
import java.util.Set;

/** Finds the messages of one queue that a replay selects, by following the queue's events in one history. */
@LoopOwned
final class ReplaySelection {
    private final String queue;
    private final HistoryQuery query;
    private final Authorizer access;
    private final MessageNumberSet selected = new MessageNumberSet();

    // A purge and a restart do not name their messages, so their reasons need the state of the queue.
    private final boolean needsState;
    private MessageNumberSet ready = new MessageNumberSet();
    private MessageNumberSet unacknowledged = new MessageNumberSet();
    private MessageNumberSet transients = new MessageNumberSet();
    private long cleared;
    private long clearedAndKnown;

    ReplaySelection(String queue, HistoryQuery query, Authorizer access) {
        this.queue = queue;
        this.query = query;
        this.access = access;
        this.needsState =
                Set.of(RemovalReason.PURGED.label(), RemovalReason.QUEUE_DELETED.label(), HistoryQuery.RESTART)
                        .contains(query.reason());
    }

    void accept(EventBlockReader event) {
        if (event.kind() == HistoryEventKind.RESTARTED) {
            onRestarted(event);
        } else if (event.kind().isSend()) {
            onSent(event);
        } else if (event.text(EventBlockReader.QUEUE).equals(queue)) {
            onQueueEvent(event);
        }
    }

    private boolean selects(EventBlockReader event, String reason) {
        return query.reason().equals(reason) && query.covers(event.timeMillis());
    }

    private void onSent(EventBlockReader event) {
        if (event.isUnrouted() && selects(event, HistoryQuery.UNROUTED)
                && event.route(access) instanceof MessageTrace.Route route
                && Message.addressOf(route.exchange(), route.routingKey()).equals(queue)) {
            selected.set(event.number(), true);
        }
    }

    private void onQueueEvent(EventBlockReader event) {
        long number = event.number();
        String reason = event.text(EventBlockReader.REASON);
        switch (event.kind()) {
            case ENQUEUED -> {
                // A message that has returned since its removal needs no further replay.
                if (selects(event, "") || !query.reason().isEmpty()) {
                    selected.set(number, query.reason().isEmpty());
                }
                ready.set(number, needsState);
                transients.set(number, needsState && reason.equals(HistoryEventKind.TRANSIENT));
            }
            case DELIVERED, RETURNED -> {
                ready.set(number, needsState && event.kind() == HistoryEventKind.RETURNED);
                unacknowledged.set(number, needsState && event.kind() == HistoryEventKind.DELIVERED);
            }
            case REMOVED -> {
                ready.set(number, false);
                unacknowledged.set(number, false);
                transients.set(number, false);
                if (selects(event, reason)) {
                    selected.set(number, true);
                }
            }
            case CLEARED -> {
                if (selects(event, reason)) {
                    selected.addAll(ready);
                    cleared += Long.parseLong(event.text(EventBlockReader.AMOUNT));
                    clearedAndKnown += ready.size();
                }
                transients.removeAll(ready);
                ready = new MessageNumberSet();
            }
            default -> {}
        }
    }

    private void onRestarted(EventBlockReader event) {
        if (selects(event, HistoryQuery.RESTART)) {
            selected.addAll(transients);
        }
        ready.addAll(unacknowledged);
        ready.removeAll(transients);
        unacknowledged = new MessageNumberSet();
        transients = new MessageNumberSet();
    }

    MessageNumberSet selected() {
        return selected;
    }

    /** Returns the number of messages that the selected purges or deletions have removed. */
    long cleared() {
        return cleared;
    }

    /** Returns how many of those this history knows. */
    long clearedAndKnown() {
        return clearedAndKnown;
    }

    long memoryBytes() {
        return selected.memoryBytes() + ready.memoryBytes() + unacknowledged.memoryBytes() + transients.memoryBytes();
    }
}
