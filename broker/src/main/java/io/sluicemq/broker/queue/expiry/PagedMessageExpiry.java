package io.sluicemq.broker.queue.expiry;

/** Expires a queue's paged messages on behalf of its {@link ExpiryScheduler}. */
public interface PagedMessageExpiry {

    /** Returns the earliest expiry in epoch milliseconds; {@link Long#MAX_VALUE} if none or expiry is suspended. */
    long nextExpiry();

    /** Dead-letters or drops one batch of expired messages. */
    void expireDue(long nowMillis, boolean deadLetters);
}
