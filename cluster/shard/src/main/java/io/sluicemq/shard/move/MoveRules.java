package io.sluicemq.shard.move;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.placement.VirtualHostSize;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The conditions of a move, and its three changes of the catalog. */
final class MoveRules {
    private MoveRules() {}

    /** @throws ShardRequestException if the catalog has no such virtual host */
    static Placement placement(Catalog catalog, String name) {
        Placement placement = catalog.placements().get(name);
        if (placement == null) {
            throw new ShardRequestException("there is no vhost '" + name + "'");
        }
        return placement;
    }

    /** Returns why a virtual host cannot leave its shard now, or null. */
    static @Nullable String sourceRefusal(String name, Placement placement, Map<String, ShardStatus> statuses) {
        if (placement.move() instanceof Placement.Move move) {
            return "it is already moving to shard " + move.target();
        } else if (!(statuses.get(placement.shard()) instanceof ShardStatus source && source.confirmed())) {
            return "shard " + placement.shard() + " is unavailable";
        } else if (placement.pending() || !source.holds(name, placement)) {
            return "shard " + placement.shard() + " does not have its data";
        }
        return null;
    }

    /** Returns why a virtual host cannot move to a shard now, or null. */
    static @Nullable String refusal(Catalog catalog, String name, String target, Map<String, ShardStatus> statuses) {
        Placement placement = placement(catalog, name);
        ShardStatus status = statuses.get(catalog.member(target).name());
        if (sourceRefusal(name, placement, statuses) instanceof String refusal) {
            return refusal;
        } else if (placement.shard().equals(target)) {
            return "it is already on shard " + target;
        } else if (catalog.member(target).draining()) {
            return "shard " + target + " is draining";
        } else if (status == null || !status.confirmed()) {
            return "shard " + target + " is unavailable";
        } else if (status.copies().get(name) instanceof VirtualHostCopy old
                && old.state() == VirtualHostCopy.State.ACTIVE) {
            return "shard " + target + " has an unused copy of it, which 'sluicemq shard accept " + target
                    + "' deletes";
        } else if (awaitsStandby(name, placement, target, statuses)) {
            return "shard " + target + " keeps its earlier copy until the standby of shard " + placement.shard()
                    + " has the virtual host";
        }
        if (absentShard(catalog, statuses) instanceof String refusal) {
            return refusal;
        }
        List<String> links =
                new ArrayList<>(requireNonNull(statuses.get(placement.shard())).links().getOrDefault(name, List.of()));
        links.removeAll(status.links().getOrDefault(name, List.of()));
        return links.isEmpty()
                ? null
                : "the configuration of shard " + target + " lacks its bridges or federations "
                        + String.join(", ", links);
    }

    /** Whether a shard must keep the copy from which a virtual host has moved, for the loss of the site. */
    static boolean awaitsStandby(String name, Placement placement, String shard, Map<String, ShardStatus> statuses) {
        return statuses.get(shard) instanceof ShardStatus former && former.keepsMoved(name, placement)
                && statuses.get(placement.shard()) instanceof ShardStatus holder && holder.uncopied().contains(name);
    }

    /** Any shard may later have to tell a restored source of the move. Returns why one could not, or null. */
    static @Nullable String absentShard(Catalog catalog, Map<String, ShardStatus> statuses) {
        return catalog.memberNames().stream().filter(shard -> !statuses.containsKey(shard)).findFirst()
                .map(shard -> "shard " + shard + " is unavailable, and every shard must learn of a move")
                .orElse(null);
    }

    /** Returns why the contents forbid a move, or null. */
    static @Nullable String refusal(VirtualHostSize size, boolean discardNonPersistent) {
        return discardNonPersistent || size.nonPersistentMessages() == 0
                ? null
                : size.describeUnmovable();
    }

    /** Returns the least loaded shard that can take a virtual host. */
    static Optional<String> chooseTarget(Catalog catalog, String name, Map<String, ShardStatus> statuses) {
        return catalog.leastLoaded(shard -> refusal(catalog, name, shard, statuses) == null);
    }

    /** Explains why {@link #chooseTarget} has found no shard. */
    static String whyNoTarget(Catalog catalog, String name, Map<String, ShardStatus> statuses) {
        return catalog.memberNames().stream()
                .filter(shard -> !shard.equals(placement(catalog, name).shard()))
                .map(shard -> refusal(catalog, name, shard, statuses))
                .distinct()
                .collect(Collectors.joining("; "));
    }

    /** Records the intent. */
    static Catalog begin(Catalog catalog, String name, String target, boolean discardNonPersistent) {
        return catalog.withPlacement(name, placement(catalog, name).withMoveFailure("")
                .withMove(new Placement.Move(target, catalog.nextEpoch(), discardNonPersistent)));
    }

    static boolean isOpen(Catalog catalog, String name, Placement.Move move) {
        return catalog.placements().get(name) instanceof Placement placement && move.equals(placement.move());
    }

    /** Gives the virtual host to the target, unless the move has ended. */
    static Catalog commit(Catalog catalog, String name, Placement.Move move) {
        return isOpen(catalog, name, move)
                ? catalog.withPlacement(name, Placement.heldBy(move.target(), move.epoch()))
                : catalog;
    }

    /** Leaves the virtual host with the source, unless the move has ended. */
    static Catalog cancel(Catalog catalog, String name, Placement.Move move, MoveFailure failure) {
        return isOpen(catalog, name, move) ? withFailure(catalog, name, failure) : catalog;
    }

    static Catalog withFailure(Catalog catalog, String name, MoveFailure failure) {
        Placement failed = placement(catalog, name).withMove(null).withMoveFailure(failure.reason());
        return catalog.withPlacement(name, failure.temporary() ? failed : failed.withDrain(Placement.Drain.NONE));
    }
}
