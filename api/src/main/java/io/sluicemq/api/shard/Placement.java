package io.sluicemq.api.shard;

import io.sluicemq.api.placement.VirtualHostCopy;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where a virtual host lives, according to the catalog.
 *
 * @param epoch the number of the catalog revision that chose the shards. A shard serves only a copy with this epoch.
 * @param shards exactly one, unless the virtual host is partitioned
 * @param pending those of {@code shards} that have not created the virtual host yet. No other shard may create it.
 * @param declarations the resources of a partitioned virtual host that were declared at run time; otherwise empty
 * @param move null unless the virtual host is being moved, during which no shard serves it
 * @param moveFailure why the latest move did not take place; otherwise empty
 */
public record Placement(
        long epoch, List<String> shards, boolean partitioned, List<String> pending, String declarations,
        @Nullable Move move, Drain drain, String moveFailure) {

    /** Whether the drain of its shard is going to move a virtual host. */
    public enum Drain {
        NONE,
        QUEUED,
        /** The move may discard non-persistent messages. */
        QUEUED_DISCARDING
    }

    /** @param epoch identifies the move, and becomes the epoch of the placement if the move is committed */
    public record Move(String target, long epoch, boolean discardNonPersistent) {}

    public Placement {
        shards = List.copyOf(shards);
        pending = List.copyOf(pending);
    }

    /** Returns the placement of a virtual host that the shards have yet to create. */
    public static Placement create(long epoch, List<String> shards, boolean partitioned) {
        return new Placement(epoch, shards, partitioned, shards, "", null, Drain.NONE, "");
    }

    /** Returns the placement of an ordinary virtual host that a shard already holds. */
    public static Placement heldBy(String shard, long epoch) {
        return new Placement(epoch, List.of(shard), false, List.of(), "", null, Drain.NONE, "");
    }

    /** Returns the holder of an ordinary virtual host, or the shard of the first partition. */
    public String shard() {
        return shards.getFirst();
    }

    /** Whether the shard holds the virtual host or is the target of its move. */
    public boolean involves(String shard) {
        return shards.contains(shard) || (move != null && move.target.equals(shard));
    }

    /** Whether a copy on one of {@link #shards} is complete and has this epoch, or was imported for it. */
    public boolean refersTo(VirtualHostCopy copy) {
        return copy.state() != VirtualHostCopy.State.PARTIAL && (copy.epoch() == epoch || copy.move() == epoch);
    }

    public Placement withPending(List<String> next) {
        return new Placement(epoch, shards, partitioned, next, declarations, move, drain, moveFailure);
    }

    /** Changes the partitions. The added shards have yet to create theirs. */
    public Placement withShards(List<String> next) {
        List<String> missing = next.stream().filter(each -> pending.contains(each) || !shards.contains(each)).toList();
        return new Placement(epoch, next, partitioned, missing, declarations, move, drain, moveFailure);
    }

    public Placement withDeclarations(String next) {
        return new Placement(epoch, shards, partitioned, pending, next, move, drain, moveFailure);
    }

    public Placement withMove(@Nullable Move next) {
        return new Placement(epoch, shards, partitioned, pending, declarations, next, drain, moveFailure);
    }

    public Placement withDrain(Drain next) {
        return new Placement(epoch, shards, partitioned, pending, declarations, move, next, moveFailure);
    }

    public Placement withMoveFailure(String next) {
        return new Placement(epoch, shards, partitioned, pending, declarations, move, drain, next);
    }
}
