package io.sluicemq.simulation;

import java.util.Set;
import java.util.function.BooleanSupplier;

/** A command that must receive exactly one response. */
final class PendingCommand {

    private final String description;
    private final long step;
    private final Set<PendingCommand> open;
    /** Whether the command is blocked on address capacity; null if it can never block. */
    private final BooleanSupplier blockedCheck;
    private boolean abandoned;

    PendingCommand(String description, long step, Set<PendingCommand> open, BooleanSupplier blockedCheck) {
        this.description = description;
        this.step = step;
        this.open = open;
        this.blockedCheck = blockedCheck;
        open.add(this);
    }

    void onResponse() {
        InvariantViolationError.unless(open.remove(this) || abandoned, "%s received two responses", this);
    }

    /** Makes the response optional because the client disconnected. */
    void abandon() {
        abandoned = true;
        open.remove(this);
    }

    boolean mayWait() {
        return blockedCheck != null;
    }

    boolean isBlocked() {
        return blockedCheck != null && blockedCheck.getAsBoolean();
    }

    @Override
    public String toString() {
        return description + " of step " + step;
    }
}
