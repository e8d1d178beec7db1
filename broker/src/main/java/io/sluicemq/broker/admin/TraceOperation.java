package io.sluicemq.broker.admin;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.HistoryQuery;
import io.sluicemq.api.admin.MessageTrace;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.HistoryEventKind;
import io.sluicemq.broker.trace.EventBlockReader;
import io.sluicemq.broker.trace.MessageHistory;
import io.sluicemq.broker.trace.MessageNumberSet;
import io.sluicemq.broker.trace.MessageTimeline;
import io.sluicemq.broker.trace.TraceKeys;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import org.agrona.collections.Long2ObjectHashMap;

/**
 * Searches each history in up to three passes: its messages for a selector, its events for the matching sends, and its
 * events again for the paths of those messages. Owned by the session's loop.
 */
@LoopOwned
final class TraceOperation {
    private final AdminActions.AdminAction<MessageTrace.Result> action;
    private final HistoryQuery query;
    private final TraceKeys keys;
    private final HistoryScanner scanner;
    private final Iterator<MessageHistory> remaining;
    private final List<MessageTrace> traces = new ArrayList<>();
    private final MessageNumberSet satisfySelector = new MessageNumberSet();
    private final MessageNumberSet matches = new MessageNumberSet();
    private final Long2ObjectHashMap<MessageTimeline> timelines = new Long2ObjectHashMap<>();
    private long sinceMillis = Long.MAX_VALUE;

    TraceOperation(AdminActions.AdminAction<MessageTrace.Result> action, HistoryQuery query) {
        this.action = action;
        this.query = query;
        this.keys = new TraceKeys(query.ids());
        this.scanner = new HistoryScanner(action, query, () -> satisfySelector.memoryBytes() + matches.memoryBytes()
                + timelines.values().stream().mapToLong(MessageTimeline::memoryBytes).sum());
        this.remaining = scanner.histories.iterator();
    }

    void start() {
        scanner.start(this::nextHistory);
    }

    private void nextHistory() {
        if (!remaining.hasNext()) {
            action.done(new MessageTrace.Result(
                    List.copyOf(traces), matches.size() - traces.size(), sinceMillis, List.copyOf(scanner.incomplete)));
            return;
        }
        MessageHistory history = remaining.next();
        if (scanner.filter == null) {
            findSends(history, false);
            return;
        }
        HistoryScanner.Cursor messages = scanner.new Cursor(history.messages(), _ -> true, scanner.filter);
        messages.forEach(each -> satisfySelector.set(requireNonNull(each.historyId()).number(), true),
                () -> findSends(history, messages.isTruncated()));
    }

    private void findSends(MessageHistory history, boolean lacksContents) {
        ArrayDeque<Long> latest = new ArrayDeque<>();
        scanner.forEachEvent(history, event -> {
            if (isNewMatch(event)) {
                matches.set(event.number(), true);
                latest.add(event.number());
                if (latest.size() > query.limit()) {
                    latest.remove();
                }
            }
        }, coverage -> {
            sinceMillis = Math.min(sinceMillis, coverage.sinceMillis());
            coverage.missing(query.sinceMillis(), Long.MAX_VALUE).forEach(reason -> scanner.report(history, reason));
            if (scanner.filter != null && (lacksContents || coverage.lacksContents())) {
                scanner.report(history, "a selector cannot find the messages whose content has been discarded");
            }
            if (latest.isEmpty()) {
                nextHistory();
            } else {
                follow(history, latest);
            }
        });
    }

    private boolean isNewMatch(EventBlockReader event) {
        return event.kind().isSend() && query.covers(event.timeMillis())
                && (query.ids().isEmpty() || event.hasAny(keys))
                && (scanner.filter == null || satisfySelector.contains(event.number()))
                && !matches.contains(event.number()) && event.route(scanner.access) != null;
    }

    private void follow(MessageHistory history, ArrayDeque<Long> numbers) {
        numbers.forEach(number -> timelines.put(number, new MessageTimeline(scanner.access)));
        scanner.forEachEvent(history, event -> {
            if (event.kind() == HistoryEventKind.CLEARED || event.kind() == HistoryEventKind.RESTARTED) {
                timelines.values().forEach(each -> each.accept(event));
            } else if (timelines.get(event.number()) instanceof MessageTimeline timeline) {
                timeline.accept(event);
            }
        }, coverage -> {
            for (long number : numbers) {
                if (requireNonNull(timelines.remove(number)).finish(coverage) instanceof MessageTrace trace) {
                    traces.add(trace);
                }
            }
            traces.sort(Comparator.comparingLong(each -> each.events().getFirst().timeMillis()));
            traces.subList(0, (int) Math.max(0, traces.size() - query.limit())).clear();
            nextHistory();
        });
    }
}
