package io.sluicemq.store;

/** Receives journal events on the attached event loop. */
public interface JournalListener {

    /** All records below {@code position} are durable. Requested by {@link JournalClient#await}; at most once per sync. */
    void onDurable(long position);

    /** A failed claim may now succeed. Called once for any number of failed claims. */
    void onCapacity();

    /** No {@link #onDurable} call follows the state {@code FAILED}. */
    void onStateChanged(JournalState state);

    /** The {@linkplain JournalSpace#capacityBytes capacity} has changed, or a journal that is short of space has grown. */
    default void onSpaceChanged() {}
}
