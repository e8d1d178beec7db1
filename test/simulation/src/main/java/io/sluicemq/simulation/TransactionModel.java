package io.sluicemq.simulation;

import java.util.ArrayList;
import java.util.List;

/** A transaction as seen by its client. */
final class TransactionModel {

    enum State {
        OPEN,
        COMMITTING,
        COMMITTED,
        /** Rejected or discarded; it must have no effect. */
        ROLLED_BACK,
        /** A crash preceded the response, and recovery determined the outcome. */
        SETTLED_BY_CRASH
    }

    final String name;
    State state = State.OPEN;
    final List<PublishedMessageModel> publishes = new ArrayList<>();
    final List<QueuedMessageModel> accepts = new ArrayList<>();

    /** The number of alarms that had blocked its client before it began. */
    int earlierAlarms;

    TransactionModel(String name) {
        this.name = name;
    }

    @Override
    public String toString() {
        return "transaction " + name + " (" + state + ")";
    }
}
