package io.sluicemq.base.loan;

import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.ResourceLedger;
import io.sluicemq.base.resource.Share;
import java.util.Arrays;
import java.util.stream.Stream;

/** The bytes that one borrower owes to the pools of one reserve. Guarded by the {@link WorkerReserve}. */
final class Debt {

    /** The sources of a loan, in the order in which they lend. They are repaid in the reverse order. */
    enum Pool {
        /** Half of the reserve, for all borrowers. They can exhaust it with jobs that are all incomplete. */
        COMMON,
        /** The other half, for the one worker of each user that has the turn. */
        EXCLUSIVE,
        /** Free space outside the reserve, for one borrower of each group that has stalled nevertheless. */
        SPARE
    }

    /** The ledgers of one reserve. */
    record Pools(ResourceLedger common, ResourceLedger exclusive, ResourceLedger spare) {

        /** @param freeBytes the unused space outside the reserve */
        void setCapacity(long bytes, long freeBytes) {
            common.capacity(bytes / 2);
            exclusive.capacity(bytes / 2);
            spare.capacity(Math.min(bytes, (freeBytes + spare.used()) / 2));
        }

        /** Excludes the spare pool. */
        long capacity() {
            return 2 * common.capacity();
        }

        long usedBy(Holder holder) {
            return common.share(holder).used() + exclusive.share(holder).used() + spare.share(holder).used();
        }

        long used() {
            return common.used() + exclusive.used() + spare.used();
        }
    }

    private static final int MAX_MARGIN_DIVISOR = 16;
    private static final int FLOOD_FACTOR = 16;

    /** Of half the reserve. A user with hung consumers never repays, and the sharing rule would leave too little. */
    private static final double MAX_USER_PART = 0.625;

    /** Of half the reserve: 1% of the journal, and the headers of its records. */
    private static final double MAX_JOB_PART = 0.67;

    private final Pools reserve;
    private final Holder user;

    // Both are indexed by pool.
    private final Share[] shares;
    private final long[] owedBytes = new long[Pool.values().length];

    Debt(Pools reserve, Holder group) {
        this.reserve = reserve;
        this.user = group.enclosing(Holder.Kind.USER);
        this.shares = Stream.of(reserve.common, reserve.exclusive, reserve.spare).map(each -> each.share(group))
                .toArray(Share[]::new);
    }

    long bytes() {
        return Arrays.stream(owedBytes).sum();
    }

    private Share share(Pool pool) {
        return shares[pool.ordinal()];
    }

    /** All loans of one user stay within the size of the reserve, of which the turn keeps its part. */
    private long headroom(Pool pool) {
        long turnBytes = Math.max(0, Math.min(share(Pool.EXCLUSIVE).headroom(),
                (long) (MAX_USER_PART * reserve.common.capacity()) - reserve.exclusive.share(user).used()));
        long userBytes = reserve.capacity() - reserve.usedBy(user);
        return pool == Pool.EXCLUSIVE
                ? Math.min(turnBytes, userBytes)
                : Math.min(share(pool).headroom(), userBytes - turnBytes);
    }

    /**
     * A borrower leaves as much as it owes, so that the largest borrowers stop first. Without more, each of several floods
     * would take half of the rest, and a few of them all of it. A borrower that may be one therefore leaves as much as its
     * group owes, up to a multiple of its own debt.
     *
     * @param consumes whether its own connection consumes
     * @param furtherBytes what it must leave in addition
     */
    boolean fits(Pool pool, long bytes, boolean consumes, long furtherBytes) {
        long owed = owedBytes[pool.ordinal()];
        long left = consumes ? owed : Math.min(groupBytes(pool), FLOOD_FACTOR * owed);
        return withMargin(bytes) + left + furtherBytes <= headroom(pool);
    }

    /** Returns what its whole group owes to a pool. */
    long groupBytes(Pool pool) {
        return share(pool).used();
    }

    /** Whether the group's share has room, whatever that leaves to its other borrowers. */
    boolean fitsShare(long bytes) {
        return bytes <= headroom(Pool.COMMON);
    }

    /** Makes the metrics and {@code why} show that the group is at its share. */
    void recordDenial(long bytes) {
        Share common = share(Pool.COMMON);
        var _ = common.fits(Math.min(withMargin(bytes) + owedBytes[Pool.COMMON.ordinal()], common.maxLimit()));
    }

    /** Whether it would owe no more than a worker may send between two acknowledgements. */
    boolean fitsOneJob(long bytes) {
        return bytes() + bytes <= MAX_JOB_PART * reserve.common.capacity();
    }

    boolean fitsExclusive(long bytes) {
        return withMargin(bytes) <= headroom(Pool.EXCLUSIVE);
    }

    /** Any number of large sends leave room for smaller ones. */
    private long withMargin(long bytes) {
        return bytes + Math.min(bytes, reserve.common.capacity() / MAX_MARGIN_DIVISOR);
    }

    void add(Pool pool, long bytes) {
        if (bytes != 0) {
            owedBytes[pool.ordinal()] += bytes;
            share(pool).acquire(bytes);
        }
    }

    /** Repays up to this amount, and returns the rest. */
    long repay(long bytes) {
        long rest = bytes;
        for (Pool pool : Arrays.asList(Pool.values()).reversed()) {
            long part = Math.min(rest, owedBytes[pool.ordinal()]);
            add(pool, -part);
            rest -= part;
        }
        return rest;
    }

    void moveTo(Debt other) {
        for (Pool pool : Pool.values()) {
            other.add(pool, owedBytes[pool.ordinal()]);
        }
        repay(bytes());
    }
}
