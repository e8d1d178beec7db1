package io.sluicemq.store;

/** Receives journal events on the attached event loop. */
public interface LogListener {

    /** All records below {@code position} are durable. Requested by {@link LogPort#await}; at most once per sync. */
    void durable(long position);

    /** A failed claim may now succeed. Called once for any number of failed claims. */
    void room();

    /** No {@link #durable} call follows the state {@code FAILED}. */
    void stateChanged(LogState state);
}
