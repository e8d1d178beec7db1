package io.sluicemq.transport;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.LoopTimeScheduler.Meter;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.base.resource.Holder;
import org.jspecify.annotations.Nullable;

/**
 * Charges the time of a socket's pipeline to the holder of its {@link SocketAccount}, and makes the socket wait once that
 * holder has used its quantum. It covers whatever the protocol does not measure itself: the PROXY header, TLS, WebSocket
 * frames and relaying.
 */
@LoopOwned
final class SocketTurns {
    /** Ending a connection takes about as long as touching so many entries. */
    private static final int END_ENTRIES = 16 * TouchedEntries.PER_OBJECT;

    private final Loop loop;
    private final SocketAccount account;
    private final Runnable onWaitChanged;
    private @Nullable Meter meter;
    /** The holder of the meter; null while that is closed. */
    private @Nullable Holder holder;
    private boolean waiting;
    private boolean closed;

    SocketTurns(Loop loop, SocketAccount account, Runnable onWaitChanged) {
        this.loop = loop;
        this.account = account;
        this.onWaitChanged = onWaitChanged;
    }

    /** The header of a proxy or follower, and the login, change the holder. */
    private Meter meter() {
        if (meter == null || (!closed && !account.timeHolder().equals(holder))) {
            releaseHolder();
            holder = account.timeHolder();
            // As in the session, time belongs to the user, because a client can invent applications.
            meter = loop.timeScheduler().open(
                    holder.kind() == Holder.Kind.APPLICATION && holder.parent() instanceof Holder user ? user : holder);
            if (closed) {
                releaseHolder();
            }
        }
        return meter;
    }

    /** Charges the loop's time to this socket until the result is passed to {@link #stop}. Calls may be nested. */
    @Nullable
    Meter start() {
        return meter().start();
    }

    void stop(@Nullable Meter outer) {
        if (meter != null) {
            meter.stop(outer);
        }
    }

    /** Starts a wait if the quantum is used up. Call between {@link #start} and {@link #stop}, after each step. */
    void check() {
        if (!waiting && !closed && meter != null && meter.mustYieldAfterMinimum()) {
            waiting = true;
            meter.awaitTurn(this::onTurn);
            onWaitChanged.run();
        }
    }

    private void onTurn() {
        waiting = false;
        if (!closed) {
            onWaitChanged.run();
        }
    }

    boolean isWaiting() {
        return waiting;
    }

    /** Runs a part of the connection's end, in a job if the loop is busy. The sockets of a process all end together. */
    void runEnd(Runnable step) {
        loop.jobs(account.timeHolder()).runOrExecute(END_ENTRIES, step);
    }

    /** Records a wait for a job. */
    void countYield() {
        meter().countYield();
    }

    /** Stops counting the socket as a connection of its holder, until it works again. */
    void releaseHolder() {
        if (holder != null && meter != null) {
            holder = null;
            meter.close();
        }
    }

    void close() {
        closed = true;
        releaseHolder();
    }
}
