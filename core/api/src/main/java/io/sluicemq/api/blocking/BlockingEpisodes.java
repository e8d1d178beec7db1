package io.sluicemq.api.blocking;

import io.sluicemq.base.MixedKeyMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The retained blocking episodes, in no particular order.
 *
 * @param sinceMillis when recording began, in epoch milliseconds
 */
public record BlockingEpisodes(long sinceMillis, List<BlockingEpisode> episodes, List<Eviction> evictions) {

    public static final BlockingEpisodes NONE = new BlockingEpisodes(0, List.of(), List.of());

    /**
     * Marks that episodes of a virtual host were discarded to stay within the memory limit.
     *
     * @param untilMillis the latest end of such an episode, in epoch milliseconds
     */
    public record Eviction(String virtualHost, long untilMillis) {}

    /**
     * Combines two lists, from the earlier of their beginnings. A cluster node and the engine that has restored the
     * node's episodes both have them, and this list's version is kept.
     */
    public BlockingEpisodes plus(BlockingEpisodes other) {
        Set<List<Object>> known =
                episodes.stream().map(BlockingEpisodes::identity).collect(Collectors.toCollection(MixedKeyMap::newSet));
        return new BlockingEpisodes(
                sinceMillis == 0 ? other.sinceMillis : Math.min(sinceMillis, other.sinceMillis),
                Stream.concat(
                        episodes.stream(), other.episodes.stream().filter(each -> !known.contains(identity(each))))
                        .toList(),
                Stream.concat(evictions.stream(), other.evictions.stream()).toList());
    }

    private static List<Object> identity(BlockingEpisode episode) {
        return List.of(episode.subject(), episode.startMillis());
    }
}
