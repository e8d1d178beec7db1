package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Lock-free byte and message counters with limits, shared between event loops. {@link #tryTake} never raises usage
 * above a limit, and released capacity is immediately available to other loops.
 *
 * <p>One event loop, the home loop, manages the waiters. No wake-up is lost: a waiter registers before its final
 * attempt, and every release checks for waiters afterwards.
 *
 * <p>Until a limit is first set, only the home loop updates the counters, with plain memory accesses. After that any
 * loop may update them, atomically.
 */
public final class Allowance {

    public static final long UNLIMITED = Long.MAX_VALUE;

    private final AtomicLong bytes = new AtomicLong();
    private final AtomicLong messages = new AtomicLong();
    private final AtomicLong highestBytes = new AtomicLong();
    private final AtomicInteger holders = new AtomicInteger();
    private final AtomicBoolean wakeUnderWay = new AtomicBoolean();
    private volatile long maxBytes = UNLIMITED;
    private volatile long maxMessages = UNLIMITED;
    private volatile boolean limited;
    private volatile boolean shared;
    private volatile boolean waited;

    /** Creates unlimited counters; {@code shared} lets other loops update them from the start. */
    public Allowance(boolean shared) {
        this.shared = shared;
    }

    /** Sets the limits, either of which may be {@link #UNLIMITED}. Call on the home loop. */
    public void limits(long bytesAtMost, long messagesAtMost) {
        boolean any = bytesAtMost != UNLIMITED || messagesAtMost != UNLIMITED;
        shared |= any;
        maxBytes = bytesAtMost;
        maxMessages = messagesAtMost;
        limited = any;
    }

    /** Returns whether a limit is set, in which case capacity must be acquired before a message is added. */
    public boolean isLimited() {
        return limited;
    }

    public enum Attempt {
        TAKEN,
        /** Capacity is insufficient, or there are waiters. */
        REFUSED,
        /** Rejected after a partial acquisition; the caller must notify the home loop, as for {@link #give}. */
        REFUSED_TELL
    }

    /** Acquires capacity unless that would exceed a limit or overtake a waiter. */
    public Attempt tryTake(long wantedBytes, long wantedMessages) {
        return waited ? Attempt.REFUSED : tryTakeAhead(wantedBytes, wantedMessages);
    }

    /** Acquires capacity within the limits, for a request that has already waited here. */
    public Attempt tryTakeAhead(long wantedBytes, long wantedMessages) {
        long usedBytes = tryAdd(bytes, wantedBytes, maxBytes);
        if (usedBytes < 0) {
            return Attempt.REFUSED;
        }
        if (tryAdd(messages, wantedMessages, maxMessages) < 0) {
            // Another request may have failed while these bytes were held.
            return give(wantedBytes, 0) ? Attempt.REFUSED_TELL : Attempt.REFUSED;
        }
        highest(usedBytes);
        return Attempt.TAKEN;
    }

    /** Acquires capacity within the limits for a waiter. Call on the home loop, which needs no wake-up. */
    public boolean tryTakeNext(long wantedBytes, long wantedMessages) {
        long usedBytes = tryAdd(bytes, wantedBytes, maxBytes);
        if (usedBytes < 0) {
            return false;
        }
        if (tryAdd(messages, wantedMessages, maxMessages) < 0) {
            bytes.addAndGet(-wantedBytes);
            return false;
        }
        highest(usedBytes);
        return true;
    }

    /** Returns the new value, or -1 without adding if it would exceed the limit. */
    private static long tryAdd(AtomicLong counter, long amount, long limit) {
        while (true) {
            long before = counter.get();
            long after = before + amount;
            if (after > limit) {
                return -1;
            }
            if (counter.compareAndSet(before, after)) {
                return after;
            }
        }
    }

    private void highest(long usedBytes) {
        long before = highestBytes.get();
        while (usedBytes > before && !highestBytes.compareAndSet(before, usedBytes)) {
            before = highestBytes.get();
        }
    }

    /** Acquires capacity regardless of the limits. Call on the home loop unless the counters are shared. */
    public void take(long takenBytes, long takenMessages) {
        if (shared) {
            highest(bytes.addAndGet(takenBytes));
            messages.addAndGet(takenMessages);
        } else {
            bytes.lazySet(bytes.getPlain() + takenBytes);
            messages.lazySet(messages.getPlain() + takenMessages);
        }
    }

    /**
     * Releases capacity. Call on the home loop unless the counters are shared.
     *
     * @return whether the caller must tell the home loop to wake waiters; true at most once per {@link #waking}
     */
    public boolean give(long givenBytes, long givenMessages) {
        if (!shared) {
            bytes.lazySet(bytes.getPlain() - givenBytes);
            messages.lazySet(messages.getPlain() - givenMessages);
            return false;
        }
        bytes.addAndGet(-givenBytes);
        messages.addAndGet(-givenMessages);
        return waited && !wakeUnderWay.getAndSet(true);
    }

    /** Called by the home loop before it scans the waiters, so that later releases trigger a new wake-up. */
    public void waking() {
        wakeUnderWay.set(false);
    }

    /** Called by the home loop. While there are waiters, {@link #tryTake} fails. */
    public void waited(boolean now) {
        waited = now;
    }

    public boolean isWaited() {
        return waited;
    }

    /**
     * Adjusts the number of credit holders. A holder registers before it acquires, so either it sees the waiters flag
     * or the home loop, which sets that flag first, sees the holder.
     */
    public void holders(int difference) {
        holders.addAndGet(difference);
    }

    /** Returns the number of holders of reserved capacity that could be revoked. */
    public int holders() {
        return holders.get();
    }

    public long usedBytes() {
        return bytes.get();
    }

    public long usedMessages() {
        return messages.get();
    }

    /** Returns the peak usage since the counters became shared. */
    public long highestBytes() {
        return highestBytes.get();
    }

    public long maxBytes() {
        return maxBytes;
    }

    public long maxMessages() {
        return maxMessages;
    }
}
