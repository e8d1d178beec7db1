package io.sluicemq.shard.catalog;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The changes of the catalog that an operator requests; {@code ShardAdmin} has their contracts. Thread-safe. */
public record CatalogOperations(CatalogReplica replica) {

    private record Candidate(String shard, VirtualHostCopy copy) {}

    /** The revision that names the new catalog shard is the last one that the former commits. */
    public CompletableFuture<Catalog> transfer(String shard) {
        return replica.update(catalog -> {
            require(!catalog.member(shard).draining(), "shard " + shard + " is draining");
            var _ = requireRunning(shard);
            return catalog.withShard(shard);
        });
    }

    public CompletableFuture<Catalog> accept(String shard) {
        return replica.update(catalog -> {
            ShardStatus status = requireRunning(catalog.member(shard).name());
            LocalShard target = new LocalShard(shard, true, false, false, status.copies(), catalog, List.of());
            Catalog next = catalog;
            for (String name : target.missing()) {
                candidates(catalog, name).forEach(other -> require(other.shard.equals(shard), "shard " + other.shard
                        + " has a copy of vhost '" + name + "': run 'sluicemq shard recover' first, which uses it"));
                next = next.withPlacement(name, Placement.create(catalog.nextEpoch(), shard));
            }
            for (String name : target.stale()) {
                if (catalog.placements().get(name) instanceof Placement placement
                        && requireRunning(placement.shard()).holds(name, placement)) {
                    next = next.deleteCopiesBefore(name, placement.epoch());
                }
            }
            return next;
        });
    }

    public CompletableFuture<Catalog> recover(boolean force) {
        return replica.startGeneration(catalog -> {
            LocalShard own = replica.state();
            Map<String, ShardStatus> statuses = replica.statuses();
            require(own.joined() && !replica.isBehind(),
                    "shard " + own.name() + " has not received the latest catalog of the other shards");
            require(own.holdsCatalog() || !statuses.containsKey(catalog.shard()),
                    "the catalog shard is running: run this command on shard " + catalog.shard());
            List<String> absent = catalog.memberNames().stream()
                    .filter(each -> !each.equals(catalog.shard()) && !statuses.containsKey(each)).toList();
            require(force || absent.isEmpty(), "the shards " + absent + " are not connected and may have a newer"
                    + " catalog: start them, or add --force if they are lost");
            return rebuildPlacements(catalog);
        });
    }

    /** Returns the first catalog of a new generation, according to the copies of the connected shards. */
    Catalog rebuildPlacements(Catalog catalog) {
        Map<String, ShardStatus> statuses = replica.statuses();
        // The new epochs must exceed those that the lost revisions have assigned.
        long highest = statuses.values().stream().flatMap(each -> each.copies().values().stream())
                .mapToLong(copy -> Math.max(copy.epoch(), copy.move()))
                .reduce(catalog.revision().number(), Math::max);
        Catalog next = catalog
                .withRevision(new CatalogRevision(catalog.revision().generation(), highest, "", "", Map.of()));
        for (String name : statuses.values().stream().flatMap(each -> each.copies().keySet().stream()).distinct()
                .toList()) {
            next = rebuild(next, name);
        }
        return next;
    }

    /** Places a virtual host at its newest copy, unless its placement may be right. */
    private Catalog rebuild(Catalog catalog, String name) {
        List<Candidate> candidates = candidates(catalog, name);
        if (candidates.isEmpty()) {
            return catalog;
        }
        VirtualHostCopy newest = candidates.getLast().copy;
        boolean active = newest.state() == VirtualHostCopy.State.ACTIVE;
        Placement placement = catalog.placements().get(name);
        if (placement != null && !(active && newest.epoch() > placement.epoch())
                && (placement.pending()
                        || !(replica.statuses().get(placement.shard()) instanceof ShardStatus holder)
                        || holder.holds(name, placement))) {
            return catalog;
        }
        return catalog.withPlacement(name, Placement.create(catalog.nextEpoch(), candidates.getLast().shard));
    }

    /** Returns the complete copies on the connected shards, the newest last. */
    private List<Candidate> candidates(Catalog catalog, String name) {
        List<Candidate> found = new ArrayList<>();
        replica.statuses().forEach((shard, status) -> {
            if (status.copies().get(name) instanceof VirtualHostCopy copy
                    && copy.state() != VirtualHostCopy.State.PARTIAL && !catalog.hasDeleted(name, copy)) {
                found.add(new Candidate(shard, copy));
            }
        });
        found.sort(Comparator.comparingLong((Candidate each) -> Math.max(each.copy.epoch(), each.copy.move()))
                .thenComparing(each -> each.copy.state() == VirtualHostCopy.State.ACTIVE));
        return found;
    }

    private ShardStatus requireRunning(String shard) {
        if (replica.statuses().get(shard) instanceof ShardStatus status && status.confirmed()) {
            return status;
        }
        throw new ShardRequestException("shard " + shard + " is not connected, or has not reached the catalog");
    }

    private static void require(boolean condition, String refusal) {
        if (!condition) {
            throw new ShardRequestException(refusal);
        }
    }
}
