package io.sluicemq.broker.admission;

import io.sluicemq.broker.capacity.CapacityAccount;

/**
 * Marks the completion of a publish that another shard has already confirmed. A full account neither blocks nor refuses
 * it, but is overdrawn. The drop policy still applies.
 */
public interface CapacityOverdraft {

    void onOverdrawn(CapacityAccount account);
}
