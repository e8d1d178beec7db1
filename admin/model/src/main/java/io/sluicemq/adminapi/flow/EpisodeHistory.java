package io.sluicemq.adminapi.flow;

import io.sluicemq.adminapi.Merge;
import io.sluicemq.adminapi.MissingShard;
import io.sluicemq.adminapi.Omitted;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Blocking episodes, newest first. Times are epoch milliseconds.
 *
 * @param cluster why only this node's episodes of the cluster are available
 * @param evictedUntil the history is incomplete up to this time
 */
@Merge(Merge.Rule.FIRST)
public record EpisodeHistory(
        long now, long from, @Omitted @Nullable String cluster, @Merge(Merge.Rule.MAX) long recordedSince,
        @Merge(Merge.Rule.MAX) @Nullable Long evictedUntil, @Merge(Merge.Rule.SUM) int omitted,
        @Merge(Merge.Rule.PER_SHARD) List<EpisodeInfo> episodes,
        @Merge(Merge.Rule.MISSING) @Omitted @Nullable List<MissingShard> partial) {

    /** @param end null while the episode is ongoing */
    public record EpisodeInfo(
            String vhost, String kind, String name, String queue, String peer, long start, @Nullable Long end,
            long blocks, long blockedMillis, long longestStart, long longestMillis, String reason,
            List<String> producers, List<String> causes, @Omitted @Nullable String shard) {}

    /** Returns a copy that has the ongoing and the longest episodes, and counts the others as omitted. */
    public EpisodeHistory limit(int count) {
        List<EpisodeInfo> kept = episodes.stream()
                .sorted(Comparator.comparing((EpisodeInfo each) -> each.end != null)
                        .thenComparingLong(each -> -each.longestMillis))
                .limit(count)
                .sorted(Comparator.comparingLong(each -> -each.start))
                .toList();
        return new EpisodeHistory(now, from, cluster, recordedSince, evictedUntil,
                omitted + episodes.size() - kept.size(), kept, partial);
    }
}
