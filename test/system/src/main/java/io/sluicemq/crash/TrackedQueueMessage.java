package io.sluicemq.crash;

/** One message in one queue, tracked until a restart shows that it is gone. Guarded by the {@link DurabilityChecker}. */
final class TrackedQueueMessage {

    final TrackedPublish publication;

    /** Whether it was found after a restart. */
    boolean recovered;

    /** {@link System#nanoTime} of its first delivery to a client; 0 if there was none. */
    long deliveredAt;

    /** The latest run of the broker that delivered it to the workload; 0 if there was none. */
    int deliveredInRun;

    /** Null while unsettled. */
    TrackedAckBatch settlement;

    TrackedQueueMessage(TrackedPublish publication) {
        this.publication = publication;
    }

    /** Returns whether it must survive a restart unless it was settled. */
    boolean isCertain() {
        return publication.persistent && (recovered || publication.isCertain());
    }
}
