package io.sluicemq.base.resource;

import java.util.Objects;

/** One holder's access to a {@link ResourceLedger}. It has no state of its own, and needs no closing. Thread-safe. */
public record Share(ResourceLedger ledger, Holder holder) implements Comparable<Share> {

    public Share user(String user) {
        return new Share(ledger, holder.user(user));
    }

    public Share application(String application) {
        return new Share(ledger, holder.application(application));
    }

    public Share address(String address) {
        return new Share(ledger, holder.address(address));
    }

    public Share connection(String connection) {
        return new Share(ledger, holder.connection(connection));
    }

    /** Returns the share of the holder's parent, which must exist. */
    public Share parent() {
        return new Share(ledger, Objects.requireNonNull(holder.parent()));
    }

    /** Returns the share of the {@linkplain Holder#enclosing enclosing} holder of that kind. */
    public Share enclosing(Holder.Kind kind) {
        return new Share(ledger, holder.enclosing(kind));
    }

    /** Returns the usage of the holder, including the holders below it. */
    public long used() {
        return ledger.used(holder);
    }

    /** Returns the usage that the holder can reach, given what the others use now. */
    public long limit() {
        return ledger.limit(holder);
    }

    /** Returns the limit that applies while no other holder uses anything. A larger request can never succeed. */
    public long maxLimit() {
        return SharingRule.headroom(holder, ledger.capacity(), _ -> 0);
    }

    /** Returns how much the holder can still acquire, which is negative if it exceeds its limit. */
    public long headroom() {
        return ledger.headroom(holder);
    }

    /** Like {@link #tryAcquire}, but acquires nothing. */
    public boolean fits(long amount) {
        return ledger.request(holder, amount, false, null);
    }

    /** Adds {@code amount} if it fits within the limit, and returns whether it did. */
    public boolean tryAcquire(long amount) {
        return ledger.request(holder, amount, true, null);
    }

    /**
     * Like {@link #tryAcquire}. If the amount does not fit, {@code onAvailable} runs once when it does, and the caller
     * then tries again. It runs on the releasing thread, outside the lock, and should only schedule a task. A callback
     * has at most one wait, which a further call replaces and {@link ResourceLedger#cancelWait} ends.
     */
    public boolean acquireOrWait(long amount, Runnable onAvailable) {
        return ledger.request(holder, amount, true, onAvailable);
    }

    /** Like {@link #acquireOrWait}, but acquires nothing, for usage that is charged after it has occurred. */
    public boolean fitsOrWait(long amount, Runnable onAvailable) {
        return ledger.request(holder, amount, false, onAvailable);
    }

    /** Adds {@code amount}, which may be negative, regardless of the limit. */
    public void acquire(long amount) {
        ledger.adjust(holder, amount);
    }

    public void release(long amount) {
        ledger.adjust(holder, -amount);
    }

    @Override
    public int compareTo(Share other) {
        return holder.compareTo(other.holder);
    }
}
