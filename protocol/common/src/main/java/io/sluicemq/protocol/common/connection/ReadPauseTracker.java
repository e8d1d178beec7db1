package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.session.WaitReason;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;

/** Tracks why reading from a connection is paused. The transport is paused while at least one reason is set. */
@LoopOwned
public final class ReadPauseTracker {

    private final TransportConnection transport;
    private final Runnable onPaused;
    private final Runnable onResumed;
    private int reasons;
    private boolean ended;

    ReadPauseTracker(TransportConnection transport, Runnable onPaused, Runnable onResumed) {
        this.transport = transport;
        this.onPaused = onPaused;
        this.onResumed = onResumed;
    }

    boolean any() {
        return reasons != 0;
    }

    boolean has(WaitReason reason) {
        return (reasons & 1 << reason.ordinal()) != 0;
    }

    /** Sets a reason. Calls do not nest: one {@link #remove} clears it. */
    public void add(WaitReason reason) {
        if (ended) {
            return;
        }
        if (reasons == 0) {
            transport.pauseReading();
            onPaused.run();
        }
        reasons |= 1 << reason.ordinal();
    }

    public void remove(WaitReason reason) {
        if (has(reason)) {
            reasons &= ~(1 << reason.ordinal());
            if (reasons == 0) {
                resume();
            }
        }
    }

    /** Clears all reasons permanently. Reading must resume if the response to a close is still expected. */
    void end(boolean resumeReading) {
        boolean paused = any();
        ended = true;
        reasons = 0;
        if (paused && resumeReading) {
            resume();
        }
    }

    private void resume() {
        onResumed.run();
        transport.resumeReading();
    }
}
