package io.sluicemq.shard.catalog;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state that a shard sends to all others whenever it changes.
 *
 * @param catalogId empty until the shard has joined
 * @param stored the revision of its copy of the catalog
 * @param applied the revision that is in effect on it
 * @param links the names of the bridges and federations in its configuration, by virtual host
 * @param uncopied the virtual hosts whose copy its standby may still lack
 * @param promoted whether it waits for a new generation after an unplanned promotion
 * @param failure why it cannot store or apply a revision, or null
 * @see LocalShard
 */
public record ShardStatus(
        String catalogId, CatalogRevision stored, CatalogRevision applied, boolean confirmed, boolean restarted,
        boolean catalogLost,
        Map<String, VirtualHostCopy> copies, Map<String, List<String>> links,
        List<String> uncopied, boolean promoted, @Nullable String failure) {

    /** Whether the shard has the complete copy that the placement refers to. */
    public boolean holds(String virtualHost, Placement placement) {
        return copies.get(virtualHost) instanceof VirtualHostCopy copy && placement.refersTo(copy);
    }

    /** Whether the shard keeps the copy from which a virtual host has moved to its placement. */
    public boolean keepsMoved(String virtualHost, Placement placement) {
        return copies.get(virtualHost) instanceof VirtualHostCopy copy && copy.state() == VirtualHostCopy.State.FROZEN
                && copy.epoch() < placement.epoch();
    }
}
