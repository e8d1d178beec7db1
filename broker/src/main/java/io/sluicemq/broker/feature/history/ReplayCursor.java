package io.sluicemq.broker.feature.history;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.CountFormat;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.admin.AdminActions;
import io.sluicemq.broker.queue.MessageScan.Slice;
import java.util.Iterator;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Supplies a {@link ReplayOperation} with messages from the histories. The events of each history select them, and its
 * stream of messages then returns them in the order in which they were stored. Owned by the session's loop.
 */
@LoopOwned
final class ReplayCursor {
    private final String queue;
    private final HistoryQuery query;
    private final HistoryScanner scanner;
    private final Iterator<MessageHistory> remaining;
    private final MessageNumberSet named = new MessageNumberSet();
    private ReplaySelection selection;
    private HistoryScanner.@Nullable Cursor messages;

    /** The selected messages of this history that the scan has yet to find. The stream's loop counts it down. */
    private long unseen;

    private long earlierTotal;
    private long cleared;
    private long clearedAndKnown;

    ReplayCursor(AdminActions.AdminAction<?> action, String queue, HistoryQuery query) {
        this.queue = queue;
        this.query = query;
        this.selection = new ReplaySelection(queue, query, action.session().authorizer());
        this.scanner = new HistoryScanner(action, query, () -> named.memoryBytes() + selection.memoryBytes());
        this.remaining = scanner.histories().iterator();
    }

    /** Fetches up to {@code max} further messages. Each call checks the permissions again. */
    void next(int max, Consumer<Slice> then) {
        if (!query.reason().equals(HistoryQuery.UNROUTED) // such messages are checked one by one
                && scanner.access().checkReadPast(queue) instanceof BrokerError refusal) {
            then.accept(new Slice(List.of(), 0, 0, null, 0, refusal));
        } else if (messages == null) {
            MessageHistory history = remaining.next();
            scanner.start(() -> findNamed(history, () -> select(history, () -> next(max, then))));
        } else if (unseen == 0) {
            then.accept(onSlice(new Slice(List.of(), 0, 0, null, 0, null)));
        } else {
            messages.next(max, slice -> then.accept(onSlice(slice)));
        }
    }

    private void findNamed(MessageHistory history, Runnable then) {
        if (query.ids().isEmpty()) {
            then.run();
            return;
        }
        TraceKeys keys = new TraceKeys(query.ids());
        scanner.forEachEvent(history, event -> {
            if (event.kind().isSend() && event.hasAny(keys)) {
                named.set(event.number(), true);
            }
        }, _ -> then.run());
    }

    private void select(MessageHistory history, Runnable then) {
        selection = new ReplaySelection(queue, query, scanner.access());
        scanner.forEachEvent(history, event -> {
            if (query.ids().isEmpty() || event.number() == 0 || named.contains(event.number())) {
                selection.accept(event);
            }
        }, coverage -> {
            coverage.missing(query.sinceMillis(), query.untilMillis()).forEach(each -> scanner.report(history, each));
            cleared = Math.max(cleared, selection.cleared()); // every history records every purge
            clearedAndKnown += selection.clearedAndKnown();
            unseen = selection.selected().size();
            messages = scanner.new Cursor(history.messages(), this::isSelected,
                    scanner.filter() == null ? null : new UnindexedFilter(scanner.filter()));
            then.run();
        });
    }

    private boolean isSelected(Message message) {
        boolean selected = message.historyId() instanceof HistoryId id && selection.selected().contains(id.number());
        unseen -= selected ? 1 : 0;
        return selected;
    }

    private Slice onSlice(Slice slice) {
        long total = earlierTotal + slice.total();
        int missing = 0;
        if (slice.error() == null && (slice.cursor() == null || unseen == 0)) {
            messages = null;
            earlierTotal = total;
            if (unseen > 0) {
                scanner.incomplete()
                        .add("the content of " + CountFormat.format(unseen, "message") + " is not in the history");
                missing = scanner.filter() == null ? Math.clamp(unseen, 0, Integer.MAX_VALUE) : 0;
            }
        }
        boolean ended = messages == null && !remaining.hasNext();
        if (ended && query.ids().isEmpty() && cleared > clearedAndKnown) {
            scanner.incomplete().add("no history has " + (cleared - clearedAndKnown) + " of the removed messages");
        }
        return new Slice(slice.matches(), slice.examined(), missing, ended ? null : "", total, slice.error());
    }

    /** Returns why the replay may lack messages, or null. */
    @Nullable
    BrokerError incompleteness() {
        return scanner.incomplete().isEmpty()
                ? null
                : new BrokerError.Unavailable(String.join("; ", scanner.incomplete()));
    }

    /** Keeps the search index from skipping messages, which would then count as missing. */
    private record UnindexedFilter(MessageFilter filter) implements MessageFilter {
        @Override
        public boolean matches(Message message) {
            return filter.matches(message);
        }

        @Override
        public long cost(Message message) {
            return filter.cost(message);
        }

        @Override
        public String text() {
            return filter.text();
        }
    }
}
