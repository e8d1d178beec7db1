package io.sluicemq.api.placement;

/**
 * The journaled state of a broker's copy of a virtual host. The broker does not interpret the numbers.
 *
 * @param epoch the placement epoch; 0 if the virtual host has never been placed
 * @param move the move for which the copy was frozen or imported; 0 for an active copy
 */
public record VirtualHostCopy(State state, long epoch, long move) {
    /** The copy of a broker that has never recorded a placement. */
    public static final VirtualHostCopy UNPLACED = new VirtualHostCopy(State.ACTIVE, 0, 0);

    /** The order is part of the on-disk format. */
    public enum State {
        /** The copy serves clients. */
        ACTIVE,
        /** The copy is complete. It refuses clients, and nothing in it expires. */
        FROZEN,
        /** An import or a deletion has not ended. The copy can only be deleted. */
        PARTIAL
    }
}
