package io.sluicemq.bridge;

import io.sluicemq.api.bridge.QueueDemand;

/**
 * Lets a partition that has a backlog of its own pull from one whose oldest message is much older. Each newer message
 * that its consumers take earns one credit, so a stalled consumer pulls nothing.
 */
final class StarvationRule {

    private static final long MUCH_OLDER_MILLIS = 1000;

    private long peerOldestMillis = Long.MAX_VALUE;
    private long consumed;
    private long credit;

    /** @param ageMillis negative if no message waits on the peer */
    void onPeerAge(long ageMillis, long nowMillis) {
        peerOldestMillis = ageMillis < 0 ? Long.MAX_VALUE : nowMillis - ageMillis;
        credit = ageMillis < 0 ? 0 : credit;
    }

    void onDemand(QueueDemand demand) {
        if (demand.lastReadyMillis() - MUCH_OLDER_MILLIS > peerOldestMillis) {
            credit = Math.clamp(credit + demand.consumed() - consumed, 0, ShardLinks.POLICY.prefetchSize());
        }
        consumed = demand.consumed();
    }

    void onReceived() {
        credit = Math.max(0, credit - 1);
    }

    long credit() {
        return credit;
    }
}
