package io.sluicemq.base.resource;

import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Divides a resource among its holders. It is the dynamic threshold of shared-memory switches (Choudhury and Hahne,
 * 1998), applied at each level of a {@link Holder}.
 *
 * <p>A holder may use what its siblings have left of their parent's limit, except for a reserve: an eighth for a user or
 * a source address, 1/32 for an application, and otherwise a sixteenth. A lone virtual host therefore reaches 93% of the
 * capacity, its lone user 82%, that user's lone application 79%, and its lone address 74%. Limits fall as the others
 * grow, so the largest holders stop first.
 *
 * <p>A small holder, which has less than 1/32 of the capacity that the others have left, may also grow while its parent
 * is at its limit. It stops at the parent's ceiling, which is the limit that results if the virtual host leaves only
 * 1/64, and an application a sixteenth. Any number of small addresses of one application therefore reach 80% together,
 * and those of one user 86%.
 *
 * <p>An application is small below an eighth, and stops halfway between its user's limit and ceiling. A client that
 * invents a name for each connection therefore leaves the other half to the addresses and connections of the other applications.
 */
public final class SharingRule {

    private static final int USER_RESERVE_DIVISOR = 8;
    private static final int APPLICATION_RESERVE_DIVISOR = 32;
    private static final int RESERVE_DIVISOR = 16;
    private static final int CEILING_RESERVE_DIVISOR = 64;
    private static final int SMALL_HOLDER_DIVISOR = 32;
    private static final int SMALL_APPLICATION_DIVISOR = 8;

    private SharingRule() {}

    /**
     * Returns how much a holder can still acquire, which is negative if it exceeds its limit. A release of any holder
     * raises the result by at most the released amount.
     *
     * @param free the capacity minus the usage of all holders
     * @param usage returns the usage of the holder and of each of its parents
     */
    public static long headroom(Holder holder, long free, ToLongFunction<Holder> usage) {
        // How much the level above can grow until its limit and until its ceiling. Negative if it exceeds them.
        long toLimit = free;
        long toCeiling = free;
        for (Holder level = null; level != holder;) {
            level = childOf(level, holder);
            long used = usage.applyAsLong(level);
            boolean application = level.kind() == Holder.Kind.APPLICATION;
            int divisor = switch (level.kind()) {
                case USER, SOURCE_ADDRESS -> USER_RESERVE_DIVISOR;
                case VIRTUAL_HOST, APPLICATION, ADDRESS, CONNECTION -> RESERVE_DIVISOR;
            };
            long ceiling = withoutReserve(used + toCeiling, level.parent() == null ? CEILING_RESERVE_DIVISOR : divisor);
            long small = application
                    ? Math.min(Math.ceilDiv(used + free, SMALL_APPLICATION_DIVISOR),
                            withoutReserve(used + toLimit + (toCeiling - toLimit) / 2, divisor))
                    : Math.min(Math.ceilDiv(used + free, SMALL_HOLDER_DIVISOR), ceiling);
            long limit =
                    Math.max(small,
                            withoutReserve(used + toLimit, application ? APPLICATION_RESERVE_DIVISOR : divisor));
            toLimit = limit - used;
            toCeiling = ceiling - used;
        }
        return toLimit;
    }

    /** Returns the holder or the one of its parents that is directly below {@code parent}, or at the top if that is null. */
    private static Holder childOf(@Nullable Holder parent, Holder holder) {
        Holder child = holder;
        while (child.parent() instanceof Holder above && above != parent) {
            child = above;
        }
        return child;
    }

    /** The reserve is rounded up, so the last unit goes to a holder that has none. The divisor is a power of two. */
    private static long withoutReserve(long available, int divisor) {
        return available <= 0
                ? 0
                : Math.max(1, available - 1 - ((available - 1) >> Integer.numberOfTrailingZeros(divisor)));
    }
}
