package io.sluicemq.broker.flow;

import io.sluicemq.broker.resource.capacity.CapacityAccount;
import io.sluicemq.broker.resource.capacity.PublishRateLimit;

/**
 * Marks the completion of a publish that has already been confirmed. A full account neither blocks nor refuses
 * it, but is overdrawn. The drop policy still applies.
 */
public interface CapacityOverdraft {

    /** Returns false if the account's policy applies after all. */
    default boolean mayOverdraw(CapacityAccount full) {
        return true;
    }

    /** Whether a request that may not overdraw the account now waits for its next overdraft, instead of for capacity. */
    default boolean awaitsOverdraft(CapacityAccount full) {
        return false;
    }

    void onOverdrawn(CapacityAccount account);

    /** Returns whether the message passes the rate limit of an address before its turn. It counts in either case. */
    default boolean tryExceed(PublishRateLimit limit) {
        return false;
    }
}
