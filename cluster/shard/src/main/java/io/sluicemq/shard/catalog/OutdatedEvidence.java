package io.sluicemq.shard.catalog;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * Facts about this directory that other shards have reported and its own catalog lacks. Two outdated directories can
 * be each other's witnesses, so a confirmation is not final. The evidence is stored, because its source may disconnect.
 *
 * @param removal a revision that no longer lists this shard, or {@link CatalogRevision#NONE}
 * @param newerCopies by virtual host, the epoch of an active copy on another shard that exceeds that of the placement
 */
public record OutdatedEvidence(CatalogRevision removal, Map<String, Long> newerCopies) {

    static final OutdatedEvidence NONE = new OutdatedEvidence(CatalogRevision.NONE, Map.of());

    public OutdatedEvidence {
        newerCopies = Collections.unmodifiableMap(new TreeMap<>(newerCopies));
    }

    boolean showsRemoval() {
        return !removal.equals(CatalogRevision.NONE);
    }

    /**
     * Adds the newer copies, if the catalog has lost revisions. Otherwise they have returned after a forced
     * recovery, in which the operator has given them up.
     */
    OutdatedEvidence withCopiesOf(Collection<ShardStatus> statuses, LocalShard own) {
        long generation = own.catalog().revision().generation();
        if (statuses.stream().noneMatch(each -> each.catalogLost() && each.stored().generation() == generation)) {
            return this;
        }
        Map<String, Long> found = new TreeMap<>(newerCopies);
        statuses.forEach(status -> status.copies().forEach((name, copy) -> {
            if (own.catalog().placements().get(name) instanceof Placement placement
                    && placement.shard().equals(own.name()) && isNewer(copy, placement)
                    && own.copies().get(name) instanceof VirtualHostCopy held && placement.refersTo(held)
                    && held.state() == VirtualHostCopy.State.ACTIVE) {
                found.merge(name, copy.epoch(), Math::max);
            }
        }));
        return new OutdatedEvidence(removal, found);
    }

    private static boolean isNewer(VirtualHostCopy copy, Placement placement) {
        return copy.state() == VirtualHostCopy.State.ACTIVE && copy.epoch() > placement.epoch();
    }

    /** Returns the part that the next catalog does not explain. A recovery is the operator's decision on all of it. */
    OutdatedEvidence after(Catalog previous, Catalog next) {
        if (next.revision().generation() != previous.revision().generation()) {
            return NONE;
        }
        Map<String, Long> remaining = new TreeMap<>(newerCopies);
        remaining.entrySet().removeIf(each -> !(next.placements().get(each.getKey()) instanceof Placement placement
                && placement.epoch() < each.getValue()));
        return new OutdatedEvidence(removal.isAfter(next.revision()) ? removal : CatalogRevision.NONE, remaining);
    }
}
