package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;

/** Tracks why reading from a connection is paused. The transport is paused while at least one reason is set. */
@LoopOwned
public final class ReadPauseTracker {

    /** The bit for a permit that allows no read. The broker knows its reasons. */
    private static final int PERMIT = Integer.MIN_VALUE;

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
        set(1 << reason.ordinal(), true);
    }

    public void remove(WaitReason reason) {
        set(1 << reason.ordinal(), false);
    }

    void setByPermit(boolean paused) {
        set(PERMIT, paused);
    }

    private void set(int bit, boolean paused) {
        if (paused && !ended) {
            if (reasons == 0) {
                transport.pauseReading();
                onPaused.run();
            }
            reasons |= bit;
        } else if ((reasons & bit) != 0) {
            reasons &= ~bit;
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
