package io.sluicemq.cluster;

/**
 * Measures how long commits have waited for the leader's own disk without any progress. Ratis commits nothing that the
 * leader has not synced, so only such a stall is cured by another leader. Not thread-safe.
 */
final class StallDetector {
    private long lastSynced;
    private long lastApplied;
    private long progressNanos;

    /** Returns the duration of the stall in nanoseconds. The indexes are the leader's. */
    long update(boolean pending, long synced, long committed, long applied, long nowNanos) {
        boolean waitsForFollowers = synced > committed && applied >= committed;
        if (!pending || waitsForFollowers || synced != lastSynced || applied != lastApplied) {
            progressNanos = nowNanos;
        }
        lastSynced = synced;
        lastApplied = applied;
        return nowNanos - progressNanos;
    }
}
