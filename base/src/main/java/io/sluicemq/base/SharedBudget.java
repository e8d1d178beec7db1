package io.sluicemq.base;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/**
 * A limit in bytes that tenants share, so that none can exhaust it for another. A quarter of the limit is divided
 * equally into guarantees, a sixteenth is kept for the guarantees of tenants that are added later, and any tenant may
 * use the rest. For example, a single tenant can use 15/16, and each of two tenants at least 2/16 and at most 13/16.
 *
 * <p>Lowering the limit or adding a tenant does not revoke existing usage. Thread-safe; every call takes one lock.
 */
public final class SharedBudget {

    private static final int GUARANTEES_DIVISOR = 4;
    private static final int SPARE_DIVISOR = 16;

    /** A user leaves this part of what the other users have left. */
    private static final int USER_HEADROOM_DIVISOR = 8;

    private final Set<Share> shares = new LinkedHashSet<>();
    private final Set<Runnable> waiters = new LinkedHashSet<>(0);
    private long limit;
    private long used;
    private long guarantee;

    /** The usage plus the unused guarantees. */
    private long claimed;

    public SharedBudget(long limit) {
        this.limit = limit;
    }

    /** Adds a tenant. */
    public synchronized Share open() {
        Share share = new Share();
        shares.add(share);
        divide();
        return share;
    }

    public synchronized long used() {
        return used;
    }

    public synchronized long limit() {
        return limit;
    }

    public synchronized void limit(long bytes) {
        limit = bytes;
        divide();
    }

    private void divide() {
        guarantee = limit / GUARANTEES_DIVISOR / Math.max(1, shares.size());
        claimed = used + shares.stream().mapToLong(Share::unusedGuarantee).sum();
    }

    /** One tenant's part of the budget. */
    public final class Share {

        private final Map<String, Long> byUser = new HashMap<>(0);
        private long own;
        private boolean closed;

        private Share() {}

        private long unusedGuarantee() {
            return closed ? 0 : Math.max(0, guarantee - own);
        }

        /** Returns the usage that this tenant can reach, given what the others use now. */
        public long limit() {
            synchronized (SharedBudget.this) {
                long common = limit - limit / SPARE_DIVISOR - (claimed - own - unusedGuarantee());
                return Math.max(0, Math.min(Math.max(guarantee, common), limit - (used - own)));
            }
        }

        public long used() {
            synchronized (SharedBudget.this) {
                return own;
            }
        }

        /** Adds {@code bytes} if at least {@code headroom} then remains below the limit, and returns whether it did. */
        public boolean tryAcquire(long bytes, long headroom) {
            synchronized (SharedBudget.this) {
                boolean fits = own + bytes <= limit() - headroom;
                if (fits) {
                    acquire(bytes);
                }
                return fits;
            }
        }

        /**
         * Adds {@code bytes} if they fit, and returns whether it did. Otherwise {@code onReleased} runs once, under the
         * lock, when any tenant next releases bytes.
         */
        public boolean acquireOrWait(long bytes, Runnable onReleased) {
            synchronized (SharedBudget.this) {
                boolean acquired = tryAcquire(bytes, 0);
                if (!acquired) {
                    waiters.add(onReleased);
                }
                return acquired;
            }
        }

        /** Returns the usage that this tenant can reach once no other tenant uses anything. */
        public long maxBytes() {
            synchronized (SharedBudget.this) {
                return limit - limit / SPARE_DIVISOR - limit / GUARANTEES_DIVISOR;
            }
        }

        /** Adds {@code bytes}, which may be negative, regardless of the limit. */
        public void acquire(long bytes) {
            synchronized (SharedBudget.this) {
                claimed += bytes - unusedGuarantee();
                own += bytes;
                used += bytes;
                claimed += unusedGuarantee();
                if (bytes < 0 && !waiters.isEmpty()) {
                    waiters.forEach(Runnable::run);
                    waiters.clear();
                }
            }
        }

        public void release(long bytes) {
            acquire(-bytes);
        }

        /** Returns the usage that one user can reach, which always leaves a part for the tenant's other users. */
        public long limit(String user) {
            synchronized (SharedBudget.this) {
                long available = Math.max(0, limit() - (own - byUser.getOrDefault(user, 0L)));
                return available - available / USER_HEADROOM_DIVISOR;
            }
        }

        /** Like {@link #tryAcquire(long, long)}, within the limit of a user. */
        public boolean tryAcquire(String user, long bytes, long headroom) {
            synchronized (SharedBudget.this) {
                boolean fits = byUser.getOrDefault(user, 0L) + bytes <= limit(user) - headroom;
                if (fits) {
                    acquire(user, bytes);
                }
                return fits;
            }
        }

        /** Like {@link #acquire(long)}, for a user. */
        public void acquire(String user, long bytes) {
            synchronized (SharedBudget.this) {
                byUser.merge(user, bytes, Long::sum);
                byUser.remove(user, 0L);
                acquire(bytes);
            }
        }

        /** Returns a copy of the usage of each user that has any. */
        public Map<String, Long> usedByUser() {
            synchronized (SharedBudget.this) {
                return new HashMap<>(byUser);
            }
        }

        /** Ends the tenant's guarantee. Its usage counts until it is released. */
        public void close() {
            synchronized (SharedBudget.this) {
                closed = true;
                shares.remove(this);
                divide();
            }
        }
    }
}
