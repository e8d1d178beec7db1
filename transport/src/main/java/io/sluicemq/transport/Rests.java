package io.sluicemq.transport;

import io.sluicemq.base.LoopOwned;

/**
 * Decides how long an event loop sleeps before polling its sockets, so that many small writes from a client are read,
 * and responded to, in one batch. Similar to interrupt moderation in network cards.
 *
 * <p>A delay would slow down clients that wait for each response. The coalescer therefore measures the command rate
 * without delays, probes with delays if clients are pipelining, and keeps them only if the rate holds and each delay
 * batches several commands per client. It measures again after one second or when the rate drops. Failed probes back
 * off exponentially. A delay never exceeds the configured maximum.
 */
@LoopOwned
final class Rests {

    private static final long MILLISECOND = 1_000_000;

    private static final long WATCHED = 8 * MILLISECOND;

    /** The time after which the baseline is measured again. */
    private static final long KEPT = 1_000 * MILLISECOND;

    private static final long FIRST_PENALTY = 16 * MILLISECOND;
    private static final long LAST_PENALTY = 1_024 * MILLISECOND;

    /** The delays needed to measure the rate. Fewer suffice to detect that nothing is being batched. */
    private static final int JUDGED = 16;

    private static final int GLANCED_AT = 4;

    /** A client that sends fewer commands per millisecond or per delay may be waiting for responses. */
    private static final int COMMANDS_A_PEER = 4;

    /** Larger batches add latency for little gain. */
    private static final int COMMANDS_A_REST = 24;

    /** Reads with this many commands are already batched well. */
    private static final int COMMANDS_A_READ = 8;

    /** The operating system rounds shorter sleeps up to about this. */
    private static final long SHORTEST = 50_000;

    /** The fraction of the baseline rate that counts as unchanged, allowing for sampling noise. */
    private static final double SAME = 0.9;

    private enum State {
        WATCHING,
        TRYING,
        RESTING
    }

    private final long longest;
    private State state = State.WATCHING;
    private long notBefore;
    private long penalty = FIRST_PENALTY;
    /** Commands per nanosecond without delays. */
    private double watched;

    private long kept;
    private long rest;

    private long allRests;
    private long allNanos;

    // The current sample.
    private long since;
    private int rests;
    private long reads;
    private long commands;
    private int peers;
    /** Identifies the baseline sample or delay within which each client is counted once in {@link #peers}. */
    private int period;

    /** Both arguments are in nanoseconds. A maximum of 0 disables delays; {@code now} must be monotonic. */
    Rests(long longest, long now) {
        this.longest = longest;
        this.since = now;
        this.notBefore = now;
    }

    /** Records a read of {@code count} commands. Pass the previous result for the connection, initially 0. */
    int read(int count, int seen) {
        if (seen != period) {
            peers++;
        }
        reads++;
        commands += count;
        return period;
    }

    /** Returns the time an otherwise idle loop should sleep before polling, or 0. */
    long next(long now) {
        if (longest == 0) {
            return 0;
        }
        if (state == State.WATCHING) {
            watch(now);
        } else {
            judge(now);
        }
        if (state == State.WATCHING) {
            return 0;
        }
        rests++;
        period++;
        allRests++;
        allNanos += rest;
        return rest;
    }

    long count() {
        return allRests;
    }

    long nanos() {
        return allNanos;
    }

    private void watch(long now) {
        long elapsed = now - since;
        if (elapsed < WATCHED) {
            return;
        }
        // Doubles avoid overflow: the loop may have been idle for weeks.
        boolean busy = peers > 0 && commands > 0
                && (double) reads * MILLISECOND >= (double) COMMANDS_A_PEER * peers * elapsed
                && commands < COMMANDS_A_READ * reads;
        if (busy && now - notBefore >= 0) {
            watched = (double) commands / elapsed;
            rest = restAt(watched, longest);
            state = State.TRYING;
        }
        begin(now);
    }

    private static long restAt(double rate, long limit) {
        return Math.min(limit, Math.max(SHORTEST, (long) (COMMANDS_A_REST / rate)));
    }

    private void judge(long now) {
        boolean useful = commands >= (long) COMMANDS_A_PEER * peers;
        if (rests < (useful ? JUDGED : GLANCED_AT)) {
            return;
        }
        double rate = (double) commands / (now - since);
        boolean harmless = rate >= SAME * watched;
        if (state == State.RESTING && useful && harmless && now - kept < KEPT) {
            // Never increase the delay: if it is what slows the clients down, it would keep growing.
            rest = restAt(rate, rest);
        } else if (state == State.RESTING) {
            state = State.WATCHING;
        } else if (useful && harmless) {
            state = State.RESTING;
            kept = now;
            penalty = FIRST_PENALTY;
        } else {
            state = State.WATCHING;
            notBefore = now + penalty;
            penalty = Math.min(LAST_PENALTY, 2 * penalty);
        }
        begin(now);
    }

    private void begin(long now) {
        since = now;
        rests = 0;
        reads = 0;
        commands = 0;
        peers = 0;
        period++;
    }
}
