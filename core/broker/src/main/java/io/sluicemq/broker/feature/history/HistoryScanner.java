package io.sluicemq.broker.feature.history;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.OperationRejectedException;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.admin.AdminActions;
import io.sluicemq.broker.admin.MessageCursor;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.MessageScan;
import io.sluicemq.broker.queue.MessageScan.Match;
import io.sluicemq.broker.queue.MessageScan.Slice;
import io.sluicemq.broker.session.Authorizer;
import io.sluicemq.broker.session.ServerSession;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads the streams of a virtual host's histories in slices, for one admin action. Owned by the session's loop. */
@LoopOwned
final class HistoryScanner {
    private static final int MAX_SLICE = 1000;

    /** The memory that a search may use without a charge, so that full search indexes do not prevent it. */
    private static final long FREE_BYTES = 256 << 10;

    private static final int SECTION_BYTES = 192;

    /** Messages whose numbers differ only in this many low bits share a bit of a section's summary. */
    private static final int SUMMARY_SHIFT = 12;

    /**
     * One slice of an event stream, which a later pass can read again or skip.
     *
     * @param summary has the {@link #summaryOf} bit of each event
     */
    private record Section(String after, String lastBlock, int blocks, long summary) {}

    private final Authorizer access;
    private final List<MessageHistory> histories;
    private final @Nullable MessageFilter filter;

    /** The reasons for which the result may lack messages or events. */
    private final Set<String> incomplete = new LinkedHashSet<>();

    private final AdminActions.AdminAction<?> action;
    private final ServerSession session;
    private final LongSupplier memoryBytes;
    private final List<Section> sections = new ArrayList<>();
    private long chargedBytes;

    /**
     * @param memoryBytes returns the size of the search's state, which is charged after each slice
     * @throws OperationRejectedException if the selector is invalid or the virtual host has no history
     */
    HistoryScanner(AdminActions.AdminAction<?> action, HistoryQuery query, LongSupplier memoryBytes) {
        this.action = action;
        this.session = action.session();
        this.memoryBytes = memoryBytes;
        this.access = session.authorizer();
        this.histories = session.host().extension(HistoryStreams.class).catalog().all();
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

    Authorizer access() {
        return access;
    }

    List<MessageHistory> histories() {
        return histories;
    }

    @Nullable
    MessageFilter filter() {
        return filter;
    }

    Set<String> incomplete() {
        return incomplete;
    }

    private Share share() {
        return session.producers().flow().share(Resource.SEARCH_INDEX_MEMORY);
    }

    /** Continues once the streams have the events so far. */
    void start(Runnable then) {
        var _ = session.host().extension(HistoryStreams.class).flush()
                .thenAccept(complete -> session.loop().execute(() -> {
                    if (!complete) {
                        incomplete.add("the latest events wait for capacity in the journal");
                    }
                    action.guarded(then);
                }));
    }

    void report(MessageHistory history, String reason) {
        incomplete.add("history '" + history.settings().pattern() + "': " + reason);
    }

    private static long summaryOf(long number) {
        return 1L << (number >>> SUMMARY_SHIFT);
    }

    void forEachEvent(MessageHistory history, Consumer<EventBlockReader> visitor, Consumer<HistoryCoverage> then) {
        HistoryCoverage coverage = new HistoryCoverage(session.loop().currentTimeMillis());
        Cursor cursor = new Cursor(history.events(), _ -> true, null);
        sections.clear();
        readSections(cursor, "", cursor.readAhead(), event -> {
            coverage.accept(event);
            visitor.accept(event);
        }, () -> {
            coverage.discardedUntil(cursor.discardedUntilMillis);
            then.accept(coverage);
        });
    }

    /** The journal reads each slice while the visitor has the previous one. */
    private void readSections(Cursor cursor, String after, CompletableFuture<Slice> pending,
            Consumer<EventBlockReader> visitor, Runnable then) {
        var _ = pending.thenAccept(slice -> action.guarded(() -> {
            CompletableFuture<Slice> following = slice.cursor() == null ? null : cursor.readAhead();
            new SliceVisit(slice.matches(), visitor, summary -> {
                if (summary != 0) {
                    sections.add(new Section(after, slice.matches().getLast().id(), slice.matches().size(), summary));
                }
                if (following == null) {
                    then.run();
                } else {
                    readSections(cursor, requireNonNull(slice.cursor()), following, visitor, then);
                }
            }).run();
        }));
    }

    /** Repeats the parts of the latest {@link #forEachEvent} that have events of these messages, or of no message. */
    void revisit(MessageHistory history, Collection<Long> numbers, Consumer<EventBlockReader> visitor, Runnable then) {
        long wanted = numbers.stream().mapToLong(HistoryScanner::summaryOf).reduce(summaryOf(0), (a, b) -> a | b);
        sections.removeIf(each -> (each.summary & wanted) == 0);
        revisitNext(history, sections.iterator(), visitor, then);
    }

    private void revisitNext(
            MessageHistory history, Iterator<Section> remaining, Consumer<EventBlockReader> visitor, Runnable then) {
        if (!remaining.hasNext()) {
            then.run();
            return;
        }
        Section section = remaining.next();
        Cursor cursor = new Cursor(history.events(), _ -> true, null);
        cursor.after = section.after;
        cursor.read(section.blocks, slice -> {
            // Retention may have removed the first blocks, so that the slice extends into the next section.
            int end = slice.matches().stream().map(Match::id).toList().indexOf(section.lastBlock) + 1;
            if (end < section.blocks) {
                report(history, "the oldest events were discarded during the search");
            }
            new SliceVisit(slice.matches().subList(0, end), visitor,
                    _ -> revisitNext(history, remaining, visitor, then)).run();
        });
    }

    /** Passes the events of some blocks to a visitor, and shares the loop like a consumer's selector. */
    private final class SliceVisit {
        private final Iterator<Match> blocks;
        private final Consumer<EventBlockReader> visitor;
        private final LongConsumer then;
        private final Jobs jobs = session.loop().jobs(session.holder());
        private @Nullable EventBlockReader events;
        private long summary;

        /** @param then receives the summary of the events */
        SliceVisit(List<Match> blocks, Consumer<EventBlockReader> visitor, LongConsumer then) {
            this.blocks = blocks.iterator();
            this.visitor = visitor;
            this.then = then;
        }

        void run() {
            if (action.isDone() || !charge()) {
                return;
            }
            while (events == null || visit(events)) {
                if (!blocks.hasNext()) {
                    then.accept(summary);
                    return;
                }
                events = new EventBlockReader(blocks.next().message().body());
            }
        }

        /** Returns false if the visit continues in another task. */
        private boolean visit(EventBlockReader event) {
            while (event.next()) {
                summary |= summaryOf(event.number());
                visitor.accept(event);
                if (!jobs.hasTime()) {
                    jobs.execute(() -> action.guarded(this::run));
                    return false;
                }
            }
            return true;
        }
    }

    /** A position in one stream. */
    final class Cursor {
        private final QueueProxy stream;
        private final MessageSelection selection;
        private final @Nullable MessageFilter selector;
        private String after = "";

        // The stream's loop writes these while a slice is being read.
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
                scan = scan == null ? stream.queue().scan(selection, selector, after, null, 0) : scan;
                scan.next(max, slice -> {
                    truncated = requireNonNull(stream.queue().gauges().offsets()).firstOffset() > 0;
                    discardedUntilMillis = QueueTracer.of(stream.queue()).discardedUntilMillis();
                    stream.home().loop().send(session.loop(), () -> action.guarded(() -> then.accept(slice)));
                });
            });
        }

        /** Fetches a slice whose large bodies are not needed. It does not continue once the action has ended. */
        private void read(int max, Consumer<Slice> then) {
            next(max, slice -> {
                slice.matches().forEach(Match::release);
                if (slice.unreadable() > 0) {
                    incomplete.add("some records cannot be read from the journal");
                }
                if (slice.error() instanceof BrokerError error) {
                    action.failed(error);
                }
                if (!action.isDone() && charge()) {
                    then.accept(slice);
                }
            });
        }

        /** Like {@link #read}. The result completes on the session's loop. */
        private CompletableFuture<Slice> readAhead() {
            CompletableFuture<Slice> slice = new CompletableFuture<>();
            read(MAX_SLICE, slice::complete);
            return slice;
        }

        void forEach(Consumer<Message> visitor, Runnable then) {
            read(MAX_SLICE, slice -> {
                slice.matches().forEach(each -> visitor.accept(each.message()));
                if (slice.cursor() != null) {
                    forEach(visitor, then);
                } else {
                    then.run();
                }
            });
        }
    }

    private boolean charge() {
        long more = memoryBytes.getAsLong() + (long) SECTION_BYTES * sections.size() - FREE_BYTES - chargedBytes;
        if (more > 0 && !share().tryAcquire(more)) {
            action.failed(new BrokerError.Unavailable(
                    "the search exceeds its share of the memory for search indexes; select fewer messages"));
            return false;
        }
        chargedBytes += Math.max(0, more);
        return true;
    }
}
