package io.sluicemq.broker.flow;

import io.sluicemq.api.producer.BlockedReason;
import io.sluicemq.api.producer.Wait;
import io.sluicemq.broker.resource.capacity.CapacityAccount;
import org.jspecify.annotations.Nullable;

/**
 * The first condition that a request does not meet.
 *
 * @param reason the holder, as the producer is told of it
 * @param account the full account if the condition is {@link Condition#CAPACITY}, otherwise null
 */
record UnmetCondition(Condition condition, BlockedReason reason, @Nullable CapacityAccount account) {

    Wait toWait(long sinceNanos) {
        return new Wait(condition.reason(), reason.description(), sinceNanos);
    }
}
