package io.sluicemq.crash;

/** One message in one queue, tracked until a restart shows that it is gone. Guarded by the {@link Ledger}. */
final class Copy {

    final Publication publication;

    /** Whether it was found after a restart. */
    boolean recovered;

    /** {@link System#nanoTime} of its first delivery to a client; 0 if there was none. */
    long deliveredAt;

    /** Null while unsettled. */
    Settlement settlement;

    Copy(Publication publication) {
        this.publication = publication;
    }

    /** Returns whether it must survive a restart unless it was settled. */
    boolean isCertain() {
        return publication.persistent && (recovered || publication.isCertain());
    }
}
