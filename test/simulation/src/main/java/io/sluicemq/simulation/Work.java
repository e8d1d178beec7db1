package io.sluicemq.simulation;

import java.util.ArrayList;
import java.util.List;

/** A transaction as seen by its client. */
final class Work {

    enum State {
        OPEN,
        COMMITTING,
        COMMITTED,
        /** Rejected or discarded; it must have no effect. */
        NOTHING,
        /** A crash preceded the response, and recovery determined the outcome. */
        SETTLED_BY_CRASH
    }

    final String name;
    State state = State.OPEN;
    final List<Sent> publishes = new ArrayList<>();
    final List<Copy> accepts = new ArrayList<>();

    Work(String name) {
        this.name = name;
    }

    @Override
    public String toString() {
        return "transaction " + name + " (" + state + ")";
    }
}
