package io.sluicemq.broker.admin;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.MessageScan;
import io.sluicemq.broker.queue.MessageScan.Match;
import io.sluicemq.broker.queue.MessageScan.Slice;
import io.sluicemq.broker.session.ServerSession;
import io.sluicemq.broker.trace.EventBlockReader;
import io.sluicemq.broker.trace.HistoryAccess;
import io.sluicemq.broker.trace.HistoryCoverage;
import io.sluicemq.broker.trace.MessageHistory;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads the streams of a virtual host's histories in slices, for one admin action. Owned by the session's loop. */
@LoopOwned
final class HistoryScanner {
    private static final int MAX_SLICE = 1000;

    /** The memory that a search may use without a charge, so that full search indexes do not prevent it. */
    private static final long FREE_BYTES = 256 << 10;

    final HistoryAccess access;
    final List<MessageHistory> histories;
    final @Nullable MessageFilter filter;

    /** The reasons for which the result may lack messages or events. */
    final Set<String> incomplete = new LinkedHashSet<>();

    private final AdminActions.AdminAction<?> action;
    private final ServerSession session;
    private final LongSupplier memoryBytes;
    private long chargedBytes;

    /**
     * @param memoryBytes returns the size of the search's state, which is charged after each slice
     * @throws OperationRejectedException if the selector is invalid or the virtual host has no history
     */
    HistoryScanner(AdminActions.AdminAction<?> action, HistoryQuery query, LongSupplier memoryBytes) {
        this.action = action;
        this.session = action.session();
        this.memoryBytes = memoryBytes;
        this.access = session.consumers().historyAccess();
        this.histories = session.host().histories.catalog().all();
        this.filter =
                MessageCursor.parse(session, query.selector(), BrokerError.Kind.VIRTUAL_HOST, session.virtualHost());
        if (histories.isEmpty()) {
            throw new OperationRejectedException(new BrokerError.NotAllowed(
                    BrokerError.Kind.VIRTUAL_HOST, session.virtualHost(), session.virtualHost(),
                    "no address has a history; set history-max-age in its address settings"));
        }
        if (histories.size() < session.host().settings().histories().size()) {
            incomplete.add("a history could not be created; see the broker's log");
        }
        action.onEnd(() -> share().acquire(-chargedBytes));
    }

    private Share share() {
        return session.producers().share(Resource.SEARCH_INDEX_MEMORY);
    }

    /** Continues once the streams have the events so far. */
    void start(Runnable then) {
        var _ = session.host().histories.flush().thenAccept(complete -> session.loop().execute(() -> {
            if (!complete) {
                incomplete.add("the latest events wait for capacity in the journal");
            }
            action.guarded(then);
        }));
    }

    void report(MessageHistory history, String reason) {
        incomplete.add("history '" + history.settings().pattern() + "': " + reason);
    }

    void forEachEvent(MessageHistory history, Consumer<EventBlockReader> visitor, Consumer<HistoryCoverage> then) {
        HistoryCoverage coverage = new HistoryCoverage(session.loop().currentTimeMillis());
        Cursor cursor = new Cursor(history.events(), _ -> true, null);
        cursor.forEach(block -> {
            EventBlockReader events = new EventBlockReader(block.body());
            while (events.next()) {
                coverage.accept(events);
                visitor.accept(events);
            }
        }, () -> {
            coverage.discardedUntil(cursor.discardedUntilMillis);
            then.accept(coverage);
        });
    }

    /** A position in one stream. */
    final class Cursor {
        private final QueueProxy stream;
        private final MessageSelection selection;
        private final @Nullable MessageFilter selector;

        // The stream's loop writes these while the session waits for a slice.
        private @Nullable MessageScan scan;
        private boolean truncated;
        private long discardedUntilMillis;

        /** @param condition runs on the stream's loop */
        Cursor(QueueProxy stream, Predicate<Message> condition, @Nullable MessageFilter selector) {
            this.stream = stream;
            this.selection = MessageSelection.ALL.and(condition);
            this.selector = selector;
        }

        /** Returns whether the stream had discarded anything by the latest slice. */
        boolean isTruncated() {
            return truncated;
        }

        void next(int max, Consumer<Slice> then) {
            stream.run(session.loop(), () -> {
                scan = scan == null ? stream.queue().scan(selection, selector, "", null, 0) : scan;
                scan.next(max, slice -> {
                    truncated = requireNonNull(stream.queue().stream()).firstOffset() > 0;
                    discardedUntilMillis = stream.queue().discardedUntilMillis();
                    stream.home().loop.send(session.loop(), () -> action.guarded(() -> then.accept(slice)));
                });
            });
        }

        void forEach(Consumer<Message> visitor, Runnable then) {
            next(MAX_SLICE, slice -> {
                slice.matches().forEach(Match::release);
                slice.matches().forEach(each -> visitor.accept(each.message()));
                if (slice.unreadable() > 0) {
                    incomplete.add("some records cannot be read from the journal");
                }
                if (slice.error() instanceof BrokerError error) {
                    action.failed(error);
                }
                if (action.isDone() || !charge()) {
                    return;
                }
                if (slice.cursor() != null) {
                    forEach(visitor, then);
                } else {
                    then.run();
                }
            });
        }
    }

    private boolean charge() {
        long more = memoryBytes.getAsLong() - FREE_BYTES - chargedBytes;
        if (more > 0 && !share().tryAcquire(more)) {
            action.failed(new BrokerError.Unavailable(
                    "the search exceeds its share of the memory for search indexes; select fewer messages"));
            return false;
        }
        chargedBytes += Math.max(0, more);
        return true;
    }
}
