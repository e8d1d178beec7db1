package io.sluicemq.management.http.route;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Marks a request that one shard answers for itself alone, on behalf of the shard that the client has asked.
 *
 * @param covered the shards whose responses are merged; empty if the client gets this response as it is
 * @param next the shard at which a cursor continues after this one; null if there is none
 * @param list whether the request is a step of a merged list; see {@link ListPaginator#respond}
 */
public record ShardPart(String shard, List<String> covered, @Nullable String next, boolean list) {

    /** Separates the shard from its own cursor. */
    public static final String CURSOR_SEPARATOR = "/";

    /** Returns the part of a shard that answers as if the client had asked it. */
    public static ShardPart whole(String shard) {
        return new ShardPart(shard, List.of(), null, false);
    }

    /** Returns the cursor over all shards for one of this shard. Both are null at their end. */
    @Nullable
    String cursor(@Nullable String own) {
        return own != null ? shard + CURSOR_SEPARATOR + own : next == null ? null : next + CURSOR_SEPARATOR;
    }
}
