package io.sluicemq.store;

/** Whether the journal accepts records, with a human-readable reason that is empty while it is open. */
public record JournalState(Kind kind, String reason) {

    /** The lifecycle states of a journal. */
    public enum Kind {
        OPEN,
        /** Disk space is low; only {@link JournalClient#claimReserved} succeeds. Clears automatically. */
        FULL,
        /** A write or sync failed, so the data beyond the durable position is undefined. */
        FAILED,
        CLOSED
    }

    static final JournalState OPEN = new JournalState(Kind.OPEN, "");
    static final JournalState CLOSED = new JournalState(Kind.CLOSED, "the journal is closed");

    public boolean isFinal() {
        return kind == Kind.FAILED || kind == Kind.CLOSED;
    }
}
