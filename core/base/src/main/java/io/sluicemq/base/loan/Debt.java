package io.sluicemq.base.loan;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.base.resource.Share;

/** The bytes that one borrower owes to the two halves of one reserve. Guarded by the {@link WorkerReserve}. */
final class Debt {

    /**
     * One reserve. All borrowers use the common half. They can exhaust it with jobs that are all incomplete, so the other
     * half lends to one borrower of each user at a time.
     */
    record Halves(ResourceLedger common, ResourceLedger exclusive) {

        /**
         * @param freeBytes unused space outside the reserve. A part of it extends the exclusive half, but not any user's
         *     part of it, so that users who never repay do not displace the others.
         */
        void setCapacity(long bytes, long freeBytes) {
            common.capacity(bytes / 2);
            exclusive.capacity(bytes / 2 + Math.min(bytes, freeBytes / 2));
        }

        /** Excludes the extension. */
        long capacity() {
            return 2 * common.capacity();
        }

        long usedBy(Holder holder) {
            return common.share(holder).used() + exclusive.share(holder).used();
        }

        long used() {
            return common.used() + exclusive.used();
        }
    }

    private static final int MAX_MARGIN_DIVISOR = 16;

    /** Of half the reserve. A user with hung consumers never repays, and the sharing rule would leave too little. */
    private static final double MAX_USER_PART = 0.625;

    /** Of half the reserve: 1% of the journal, and the headers of its records. */
    private static final double MAX_JOB_PART = 0.67;

    private final Share common;
    private final Share exclusive;
    private long commonBytes;
    private long exclusiveBytes;

    Debt(Halves reserve, Holder application) {
        this.common = reserve.common.share(application);
        this.exclusive = reserve.exclusive.share(application);
    }

    long bytes() {
        return commonBytes + exclusiveBytes;
    }

    /**
     * A borrower leaves as much as it owes, so that the largest borrowers stop first.
     *
     * @param yields whether it also leaves as much as its whole application owes
     */
    boolean fitsCommon(long bytes, boolean yields) {
        return withMargin(bytes) + commonBytes + (yields ? common.used() : 0) <= common.headroom();
    }

    /** Whether the application's share has room, whatever that leaves to its other borrowers. */
    boolean fitsShare(long bytes) {
        return bytes <= common.headroom();
    }

    /** Makes the metrics and {@code why} show that the application is at its share. */
    void recordDenial(long bytes) {
        var _ = common.fits(Math.min(withMargin(bytes) + commonBytes, common.maxLimit()));
    }

    /** Whether it would owe no more than a worker may send between two acknowledgements. */
    boolean fitsOneJob(long bytes) {
        return bytes() + bytes <= MAX_JOB_PART * common.ledger().capacity();
    }

    boolean fitsExclusive(long bytes) {
        long userBytes = exclusive.enclosing(Holder.Kind.USER).used() + withMargin(bytes);
        return withMargin(bytes) <= exclusive.headroom() && userBytes <= MAX_USER_PART * common.ledger().capacity();
    }

    /** Any number of large sends leave room for smaller ones. */
    private long withMargin(long bytes) {
        return bytes + Math.min(bytes, common.ledger().capacity() / MAX_MARGIN_DIVISOR);
    }

    void add(long bytes, boolean isExclusive) {
        if (isExclusive) {
            exclusiveBytes += bytes;
            exclusive.acquire(bytes);
        } else {
            commonBytes += bytes;
            common.acquire(bytes);
        }
    }

    /** Repays up to this amount, and returns the rest. */
    long repay(long bytes) {
        long first = Math.min(bytes, exclusiveBytes);
        long second = Math.min(bytes - first, commonBytes);
        add(-first, true);
        add(-second, false);
        return bytes - first - second;
    }

    void moveTo(Debt other) {
        other.add(commonBytes, false);
        other.add(exclusiveBytes, true);
        repay(bytes());
    }
}
