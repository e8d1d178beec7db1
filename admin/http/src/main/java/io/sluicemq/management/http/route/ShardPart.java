package io.sluicemq.management.http.route;

import java.util.List;

/**
 * Marks a request that one shard answers for itself alone, on behalf of the shard that the client has asked.
 *
 * @param covered the shards whose responses are merged; empty if the client gets this response as it is
 * @param list whether the request is a step of a merged list; see {@link ListPaginator#respond}
 */
public record ShardPart(String shard, List<String> covered, boolean list) {

    /** Returns the part of a shard that answers as if the client had asked it. */
    public static ShardPart whole(String shard) {
        return new ShardPart(shard, List.of(), false);
    }
}
