package io.sluicemq.store;

/** Whether the journal accepts records, with a human-readable reason that is empty while it is open. */
public record LogState(Kind kind, String reason) {

    /** The lifecycle states of a journal. */
    public enum Kind {
        OPEN,
        /** Disk space is low; only {@link LogPort#claimReserved} succeeds. Clears automatically. */
        FULL,
        /** A write or sync failed, so the data beyond the durable position is undefined. */
        FAILED,
        CLOSED
    }

    static final LogState OPEN = new LogState(Kind.OPEN, "");
    static final LogState CLOSED = new LogState(Kind.CLOSED, "the journal is closed");

    public boolean isFinal() {
        return kind == Kind.FAILED || kind == Kind.CLOSED;
    }
}
