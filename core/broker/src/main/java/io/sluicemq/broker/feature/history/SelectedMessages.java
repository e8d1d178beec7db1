package io.sluicemq.broker.feature.history;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.SavedCopy;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.MessageScan.Match;
import io.sluicemq.broker.queue.MessageScan.Slice;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the messages that a {@link ReplaySelection} has chosen, in the order in which they entered their queue. The
 * stream has the record of a send at the time of the arrival, but a copy at the time of the removal, so each kind has
 * its own cursor and the two are merged. Owned by the session's loop; the stream's loop runs the conditions.
 */
@LoopOwned
final class SelectedMessages {
    private final ReplaySelection selection;
    private final MessageNumberSet unseenSends;
    private final MessageNumberSet seenCopies = new MessageNumberSet();
    private final Source arrivals;
    private final Source removals;
    private final boolean hasCopiesOfArrivals;
    private final long altered;
    private long unseen;
    private long repeated;
    private boolean closed;

    private static final class Source {
        private final HistoryScanner.Cursor cursor;
        private final ArrayDeque<Match> matches = new ArrayDeque<>();
        private boolean ended;
        private long total;

        Source(HistoryScanner.Cursor cursor, boolean ended) {
            this.cursor = cursor;
            this.ended = ended;
        }

        boolean needsRead() {
            return matches.isEmpty() && !ended;
        }

        long firstMillis() {
            if (!(matches.peek() instanceof Match first)) {
                return Long.MAX_VALUE;
            }
            Message message = first.message();
            return message.savedCopy() instanceof SavedCopy copy ? copy.enqueuedMillis() : message.publishedMillis();
        }
    }

    SelectedMessages(HistoryScanner scanner, MessageHistory history, ReplaySelection selection,
            @Nullable MessageFilter filter) {
        this.selection = selection;
        this.unseenSends = selection.withoutCopy();
        this.altered = selection.countAltered(unseenSends);
        this.unseen = selection.size();
        this.hasCopiesOfArrivals = selection.hasCopies(true);
        this.arrivals = new Source(scanner.new Cursor(history.messages(), each -> accepts(each, true), filter),
                hasAllArrivals());
        this.removals = new Source(scanner.new Cursor(history.messages(), each -> accepts(each, false), filter),
                !selection.hasCopies(false));
    }

    private boolean hasAllArrivals() {
        return unseenSends.isEmpty() && !hasCopiesOfArrivals;
    }

    private boolean accepts(Message message, boolean ofArrivals) {
        if (!(message.historyId() instanceof HistoryId id)) {
            return false;
        }
        if (!(message.savedCopy() instanceof SavedCopy copy)) {
            if (!ofArrivals || !unseenSends.contains(id.number())) {
                return false;
            }
            unseenSends.set(id.number(), false);
            unseen--;
        } else if (((copy.tag() & MessageSaver.ARRIVAL) != 0) != ofArrivals || !selection.selects(copy, id.number())) {
            return false;
        } else if (seenCopies.contains(id.number())) {
            repeated++;
        } else {
            seenCopies.set(id.number(), true);
            unseen--;
        }
        return true;
    }

    /** Fetches up to {@code max} further messages, and possibly none. The last slice has no cursor. */
    void next(int max, Consumer<Slice> then) {
        Source source = arrivals.needsRead() ? arrivals : removals;
        if (!source.needsRead()) {
            then.accept(merge(max, 0, null));
            return;
        }
        source.cursor.next(max, slice -> {
            source.matches.addAll(slice.matches());
            source.total = slice.total();
            source.ended = slice.cursor() == null;
            arrivals.ended |= hasAllArrivals();
            if (closed) {
                close();
            }
            then.accept(merge(max, slice.examined(), slice.error()));
        });
    }

    private Slice merge(int max, int examined, @Nullable BrokerError error) {
        List<Match> merged = new ArrayList<>();
        while (merged.size() < max && !arrivals.needsRead() && !removals.needsRead() && !hasEnded()) {
            merged.add((removals.firstMillis() <= arrivals.firstMillis() ? removals : arrivals).matches.remove());
        }
        return new Slice(merged, examined, 0, hasEnded() ? null : "", arrivals.total + removals.total, error);
    }

    private boolean hasEnded() {
        return arrivals.ended && removals.ended && arrivals.matches.isEmpty() && removals.matches.isEmpty();
    }

    /** Releases the messages that have been read ahead. */
    void close() {
        closed = true;
        for (Source each : List.of(arrivals, removals)) {
            each.matches.forEach(Match::release);
            each.matches.clear();
        }
    }

    /** Returns the number of selected messages that the stream has not supplied so far. */
    long unseen() {
        return unseen;
    }

    /** Returns the number of further copies of messages that were in the queue more than once. */
    long repeated() {
        return repeated;
    }

    /** Returns the number of messages for which only the record of an earlier send is left. */
    long altered() {
        return altered;
    }

    long memoryBytes() {
        return unseenSends.memoryBytes() + seenCopies.memoryBytes();
    }
}
