package io.sluicemq.api.blocking;

import java.util.List;
import java.util.stream.Stream;

/**
 * The retained blocking episodes, in no particular order.
 *
 * @param sinceMillis when recording began, in epoch milliseconds
 */
public record BlockingHistory(long sinceMillis, List<BlockingEpisode> episodes, List<Eviction> evictions) {

    public static final BlockingHistory NONE = new BlockingHistory(0, List.of(), List.of());

    /**
     * Marks that episodes of a virtual host were discarded to stay within the memory limit.
     *
     * @param untilMillis the latest end of such an episode, in epoch milliseconds
     */
    public record Eviction(String virtualHost, long untilMillis) {}

    /** Combines two histories. The result is complete only from the later of their beginnings. */
    public BlockingHistory plus(BlockingHistory other) {
        return new BlockingHistory(
                Math.max(sinceMillis, other.sinceMillis),
                Stream.concat(episodes.stream(), other.episodes.stream()).toList(),
                Stream.concat(evictions.stream(), other.evictions.stream()).toList());
    }
}
