package io.sluicemq.broker.feature.fair;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.KeyedUsage;
import io.sluicemq.base.KeyedUsage.Amount;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.QueueCoordinator;
import io.sluicemq.broker.resource.capacity.KeyShares;

/**
 * Publishes what each key holds to the {@link KeyShares} of its queue. A message that is scheduled, or waits behind a
 * backlog whose keys are being read, has no lane. If it arrives while the reserve is in use, it is counted separately until
 * it has one, so that such messages cannot fill the reserve either.
 */
@LoopOwned
final class KeyUsageRecorder {
    /** Further keys are small until their messages have lanes. */
    private static final int UNASSIGNED_KEYS = 256;

    private final QueueCoordinator queue;
    private final KeyShares shares;

    KeyUsageRecorder(QueueCoordinator queue, String field) {
        this.queue = queue;
        this.shares = new KeyShares(field, message -> KeyNames.of(message, field));
    }

    KeyShares shares() {
        return shares;
    }

    void onChanged(FairKey key) {
        shares.held().set(key.name(), key.messages(), key.estimatedBodyBytes());
    }

    /** Call when no key is left, or the keys are counted again. */
    void onCleared() {
        shares.held().clear();
    }

    void onEnqueued(Message message) {
        if (isReserveInUse()) {
            KeyedUsage unassigned = shares.unassigned();
            String key = shares.keyOf(message);
            if (unassigned.keys() < UNASSIGNED_KEYS || unassigned.get(key).messages() > 0) {
                unassigned.add(key, new Amount(1, message.bodyBytes()));
            }
        }
    }

    void onAssigned(FairKey key, long bodyBytes) {
        if (shares.unassigned().keys() > 0) {
            shares.unassigned().subtract(key.name(), new Amount(1, bodyBytes));
        }
    }

    /**
     * Forgets the messages that have left without ever having a lane.
     *
     * @param assigned the number of ready messages in the lanes
     */
    void afterDispatch(int assigned) {
        if (shares.unassigned().keys() > 0
                && ((assigned == queue.ready().size() && !queue.hasScheduled()) || !isReserveInUse())) {
            shares.unassigned().clear();
        }
    }

    private boolean isReserveInUse() {
        return queue.account().isReserveInUse() || queue.overflow().isReserveInUse();
    }
}
