package io.sluicemq.server;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.blocking.BlockingEpisode;
import io.sluicemq.api.blocking.BlockingEpisodes;
import io.sluicemq.api.blocking.BlockingEpisodes.Eviction;
import io.sluicemq.base.MixedKeyMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import tools.jackson.databind.json.JsonMapper;

/**
 * The stored part of the recent activity, which is the blocking episodes and the recent events.
 *
 * @param events oldest first
 */
record ActivityDocument(BlockingEpisodes blocking, List<Event> events) {

    /** The limit of the episodes, and also that of the events. */
    static final int MAX_PART_BYTES = 256 << 10;

    private static final long AGE_OFFSET_MILLIS = 60_000;

    record Event(long atMillis, BrokerEvent.Kind kind, String virtualHost, String subject, String text) {

        BrokerEvent toEvent() {
            return new BrokerEvent(atMillis, kind, virtualHost, subject, text);
        }
    }

    /**
     * Keeps the long and recent episodes of each virtual host, and its newest events of each kind.
     *
     * @param events newest first
     */
    static ActivityDocument of(BlockingEpisodes blocking, List<BrokerEvent> events, long nowMillis) {
        Comparator<BlockingEpisode> byWeight = Comparator.comparingDouble(each -> -(each.blockedMillis() + 1.0)
                / (Math.max(0, nowMillis - each.endMillis()) + AGE_OFFSET_MILLIS));
        List<BlockingEpisode> episodes =
                inTurns(blocking.episodes().stream().sorted(byWeight).toList(), each -> each.subject().virtualHost());
        int kept = countWithinLimit(episodes);
        Map<String, Long> evicted = new HashMap<>();
        blocking.evictions().forEach(each -> evicted.merge(each.virtualHost(), each.untilMillis(), Math::max));
        episodes.subList(kept, episodes.size())
                .forEach(each -> evicted.merge(each.subject().virtualHost(), each.endMillis(), Math::max));
        List<Event> newest = inTurns(events.stream()
                .map(each -> new Event(each.atMillis(), each.kind(), each.virtualHost(), each.subject(), each.text()))
                .toList(), each -> List.of(each.virtualHost, each.kind));
        return new ActivityDocument(
                new BlockingEpisodes(blocking.sinceMillis(), episodes.subList(0, kept),
                        evicted.entrySet().stream().map(each -> new Eviction(each.getKey(), each.getValue())).toList()),
                newest.subList(0, countWithinLimit(newest)).stream()
                        .sorted(Comparator.comparingLong(Event::atMillis)).toList());
    }

    /** Returns the first item of each group, then the second of each, and so on, so that no group displaces another. */
    private static <T> List<T> inTurns(List<T> items, Function<T, Object> group) {
        Map<Object, Integer> counts = new MixedKeyMap<>();
        List<Map.Entry<Integer, T>> ranked = new ArrayList<>();
        items.forEach(each -> ranked.add(Map.entry(counts.merge(group.apply(each), 1, Integer::sum), each)));
        return ranked.stream().sorted(Map.Entry.comparingByKey()).map(Map.Entry::getValue).toList();
    }

    private static int countWithinLimit(List<?> items) {
        long bytes = 0;
        for (int i = 0; i < items.size(); i++) {
            bytes += JsonMapper.shared().writeValueAsBytes(items.get(i)).length + 1;
            if (bytes > MAX_PART_BYTES) {
                return i;
            }
        }
        return items.size();
    }
}
