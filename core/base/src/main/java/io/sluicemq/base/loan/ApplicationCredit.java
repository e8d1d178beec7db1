package io.sluicemq.base.loan;

import io.sluicemq.base.resource.Holder;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Turns the activity of one application into credit and repayments. Guarded by the {@link WorkerReserve}.
 *
 * <p>A removal counts at once if the producers of its queue are blocked. Traffic through another queue frees nothing,
 * and would let any busy application grow a forgotten queue. Such removals count as far as the sources shrink. The others
 * count only after a <em>stall</em>, which shows that the consumers depend on a refused send, and only up to the backlog at
 * that time.
 */
final class ApplicationCredit {

    /** Bounds the work of a repayment. The oldest of further debts pass to the user. */
    private static final int MAX_DEBTORS = 256;

    private final WorkerReserve reserve;
    private final WorkerActivity activity;
    private final UserDebts user;
    private final Set<Borrower> borrowers = new LinkedHashSet<>();

    /** The borrowers that may owe something. */
    private final Set<Borrower> debtors = new LinkedHashSet<>();

    // The counters of the activity at the latest settlement.
    private long heldBytes;
    private long blockedBytes;
    private long unblockedBytes;
    private final long[] freedBytes = new long[Medium.values().length];

    private long earnedBytes;

    /** The recent removals from unblocked queues that have not counted, and how many bytes of them may count. */
    private long uncountedBytes;
    private long countableBytes;

    /** The removals that repay nothing until the ceiling has ended, because they may have freed no space. */
    private final long[] withheldBytes = new long[Medium.values().length];

    /** The {@link #blockedBytes} when the backlog was last measured; -1 if it has not been during this alarm. */
    private long measuredBlockedBytes = -1;

    private boolean stalled;

    /** The removed bytes at the latest check that found a waiting borrower, and at the latest stall; otherwise -1. */
    private long checkedProgress = -1;
    private long stalledProgress = -1;

    ApplicationCredit(WorkerReserve reserve, WorkerActivity activity, UserDebts user) {
        this.reserve = reserve;
        this.activity = activity;
        this.user = user;
        // Earlier removals have made room for producers, so they repay nothing.
        blockedBytes = activity.blockedBytes();
        earnedBytes = Math.min(blockedBytes - activity.expiredBytes(), reserve.recentBytes());
        for (Medium medium : Medium.values()) {
            freedBytes[medium.ordinal()] = activity.freedBytes(medium);
        }
    }

    /** Applies the activity since the previous call. */
    void settle() {
        heldBytes = activity.heldBytes(); // first, because a removal is reported before its delivery ends
        long blocked = activity.blockedBytes() - blockedBytes;
        long unblocked = activity.unblockedBytes() - unblockedBytes;
        blockedBytes += blocked;
        unblockedBytes += unblocked;
        long counted = Math.min(uncountedBytes + unblocked, countableBytes);
        countableBytes -= counted;
        uncountedBytes = Math.min(uncountedBytes + unblocked - counted, reserve.recentBytes());
        earnedBytes += blocked + counted;
        for (Medium medium : Medium.values()) {
            int index = medium.ordinal();
            long freed = activity.freedBytes(medium) - freedBytes[index];
            freedBytes[index] += freed;
            long others = Math.max(0, blocked + counted - freed) + withheldBytes[index];
            boolean atCeiling = reserve.isAtCeiling(medium, user);
            withheldBytes[index] = atCeiling ? Math.min(others, reserve.recentBytes()) : 0;
            repay(medium, atCeiling ? freed : freed + others);
        }
    }

    /** Lets the removals count by which the sources have shrunk since the first loan or refusal. Visits every source. */
    void measureBacklog() {
        if (measuredBlockedBytes >= 0) {
            long shrinkage = activity.takeShrinkage();
            long blocked = activity.blockedBytes();
            countableBytes = Math.max(countableBytes, shrinkage - (blocked - measuredBlockedBytes));
            measuredBlockedBytes = blocked;
        }
    }

    void onRequest() {
        if (measuredBlockedBytes < 0) {
            activity.markBacklog();
            measuredBlockedBytes = activity.blockedBytes();
        }
        settle();
    }

    void addDebtor(Borrower borrower) {
        if (debtors.add(borrower) && debtors.size() > MAX_DEBTORS) {
            Borrower oldest = debtors.stream().filter(each -> !each.hasTurn()).findFirst().orElseThrow();
            oldest.abandonDebt();
            debtors.remove(oldest);
        }
    }

    void repay(Medium medium, long bytes) {
        if (bytes > 0) {
            long rest = bytes;
            for (Borrower each : debtors.stream().sorted(Borrower.repaymentOrder(medium)).toList()) {
                rest = each.repay(medium, rest);
            }
            debtors.removeIf(each -> !each.hasDebt());
            user.abandoned(medium).repay(rest);
        }
    }

    /** Lets withheld removals repay up to this much disk space, which is known to be free. Returns the amount. */
    long repayWithheld(long maxBytes) {
        long bytes = Math.min(Math.min(maxBytes, diskDebtBytes()), withheldBytes[Medium.DISK.ordinal()]);
        withheldBytes[Medium.DISK.ordinal()] -= bytes;
        repay(Medium.DISK, bytes);
        return bytes;
    }

    long diskDebtBytes() {
        return debtors.stream().mapToLong(each -> each.debt(Medium.DISK).bytes()).sum();
    }

    /** Call at intervals. Returns whether another check must follow even if nothing happens. */
    boolean checkStall() {
        settle();
        long progress = blockedBytes + unblockedBytes;
        long previous = checkedProgress;
        checkedProgress = mayStall() ? progress : -1;
        if (checkedProgress < 0 || previous != progress) {
            return checkedProgress >= 0;
        }
        long backlogBytes = activity.backlogBytes(false);
        if (backlogBytes > 0) {
            countableBytes = uncountedBytes + backlogBytes;
            settle();
        }
        if (backlogBytes > 0 || activity.backlogBytes(true) > 0) {
            stalled = true;
            if (stalledProgress != progress) {
                stalledProgress = progress;
                borrowers.forEach(Borrower::coverAwaited);
            }
        } else {
            checkedProgress = -1;
        }
        return false;
    }

    /** Whether a borrower waits, and the application has received anything. */
    boolean mayStall() {
        return heldBytes + blockedBytes + unblockedBytes > 0 && borrowers.stream().anyMatch(Borrower::isWaiting);
    }

    /** Adds the callbacks of the waiting borrowers that can continue. */
    void takeCallbacks(List<Runnable> ready) {
        for (Borrower each : borrowers) {
            if (each.takeCallback() instanceof Runnable callback) {
                ready.add(callback);
            }
        }
    }

    /** Forgets an alarm that has ended. */
    void reset() {
        earnedBytes = 0;
        countableBytes = 0;
        measuredBlockedBytes = -1;
        stalled = false;
        checkedProgress = -1;
        stalledProgress = -1;
        borrowers.forEach(Borrower::reset);
    }

    Set<Borrower> borrowers() {
        return borrowers;
    }

    Set<Borrower> debtors() {
        return debtors;
    }

    WorkerActivity activity() {
        return activity;
    }

    Holder holder() {
        return activity.application();
    }

    UserDebts user() {
        return user;
    }

    long heldBytes() {
        return heldBytes;
    }

    long earnedBytes() {
        return earnedBytes;
    }

    long uncountedBytes() {
        return uncountedBytes;
    }

    boolean hasStalled() {
        return stalled;
    }
}
