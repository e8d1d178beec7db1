package io.sluicemq.api.shard;

import io.sluicemq.api.placement.VirtualHostCopy;
import org.jspecify.annotations.Nullable;

/**
 * Where a virtual host lives, according to the catalog.
 *
 * @param epoch the number of the catalog revision that chose the shard. A shard serves only a copy with this epoch.
 * @param pending whether the shard has not created the virtual host yet. No other shard may create it.
 * @param move null unless the virtual host is being moved
 * @param moveFailure why the latest move did not take place; otherwise empty
 */
public record Placement(
        long epoch, String shard, boolean pending, @Nullable Move move, Drain drain, String moveFailure) {

    /** Whether the drain of its shard is going to move a virtual host. */
    public enum Drain {
        NONE,
        QUEUED,
        /** The move may discard non-persistent messages. */
        QUEUED_DISCARDING
    }

    /** @param epoch identifies the move, and becomes the epoch of the placement if the move is committed */
    public record Move(String target, long epoch, boolean discardNonPersistent) {}

    /** Returns the placement of a virtual host that the shard has yet to create. */
    public static Placement create(long epoch, String shard) {
        return new Placement(epoch, shard, true, null, Drain.NONE, "");
    }

    /** Returns the placement of a virtual host that a shard already holds. */
    public static Placement heldBy(String shard, long epoch) {
        return new Placement(epoch, shard, false, null, Drain.NONE, "");
    }

    /** Whether a shard holds the virtual host or is the target of its move. */
    public boolean involves(String name) {
        return shard.equals(name) || (move != null && move.target.equals(name));
    }

    /** Whether a shard has yet to create the virtual host. */
    public boolean isPendingOn(String name) {
        return pending && shard.equals(name);
    }

    /** Whether a copy on {@link #shard} is complete and has this epoch, or was imported for it. */
    public boolean refersTo(VirtualHostCopy copy) {
        return copy.state() != VirtualHostCopy.State.PARTIAL && (copy.epoch() == epoch || copy.move() == epoch);
    }

    public Placement asCreated() {
        return new Placement(epoch, shard, false, move, drain, moveFailure);
    }

    public Placement withMove(@Nullable Move next) {
        return new Placement(epoch, shard, pending, next, drain, moveFailure);
    }

    public Placement withDrain(Drain next) {
        return new Placement(epoch, shard, pending, move, next, moveFailure);
    }

    public Placement withMoveFailure(String next) {
        return new Placement(epoch, shard, pending, move, drain, next);
    }
}
