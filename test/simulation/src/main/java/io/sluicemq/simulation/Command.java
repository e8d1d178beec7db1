package io.sluicemq.simulation;

import java.util.Set;
import java.util.function.BooleanSupplier;

/** A command that must receive exactly one response. */
final class Command {

    private final String what;
    private final long step;
    private final Set<Command> open;
    /** Whether the command is blocked on address capacity; null if it can never block. */
    private final BooleanSupplier excuse;
    private boolean abandoned;

    Command(String what, long step, Set<Command> open, BooleanSupplier excuse) {
        this.what = what;
        this.step = step;
        this.open = open;
        this.excuse = excuse;
        open.add(this);
    }

    void answered() {
        Broken.unless(open.remove(this) || abandoned, "%s received two responses", this);
    }

    /** Makes the response optional because the client disconnected. */
    void abandon() {
        abandoned = true;
        open.remove(this);
    }

    boolean mayWait() {
        return excuse != null;
    }

    boolean isExcused() {
        return excuse != null && excuse.getAsBoolean();
    }

    @Override
    public String toString() {
        return what + " of step " + step;
    }
}
