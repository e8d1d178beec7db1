package io.sluicemq.api.shard;

import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The operations on the catalog, which work on any shard. The changes block, so they must not run on an event loop.
 * They throw {@link IllegalStateException} if they are refused, and {@link ShardUnavailableException} if the catalog is
 * unavailable or if a committed change is not in effect on every shard that it concerns.
 */
public interface ShardAdmin {

    PlacementView view();

    MoveAdmin moves();

    /** Returns what an operator must know about this shard, as phrases; empty if it is healthy. */
    List<String> problems();

    /**
     * Runs changes of the users or settings, and returns when they are in effect.
     *
     * @param virtualHost if not null, the changes do not concern the disconnected shards that lack this virtual host
     */
    <T> T change(@Nullable String virtualHost, Supplier<T> changes);

    /** Makes a connected shard the catalog shard. */
    void transferCatalog(String shard);

    /**
     * Accepts the data directory of a connected shard as it is. The shard creates its missing virtual hosts again, and
     * deletes its copies of those that another shard holds.
     */
    void accept(String shard);

    /**
     * Makes this shard the catalog shard, with the newest copy of the catalog, and corrects the placements from the
     * virtual hosts that the shards have.
     *
     * @param force whether to continue without shards other than the former catalog shard
     */
    void recoverCatalog(boolean force);
}
