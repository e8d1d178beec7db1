package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;

/** Tracks why reading from a connection is paused. The transport is paused while at least one reason is set. */
@LoopOwned
public final class ReadPauseTracker {

    public enum Reason {
        HANDSHAKE("the broker to complete the handshake"),
        PARKED("its pending requests to complete"),
        CONGESTION("congested event loops or the disk to catch up"),
        YIELDING("its turn to route messages"),
        THROTTLED("consumers to catch up"),
        FULL_ADDRESS("capacity in a full address"),
        OUTPUT("the client to read pending output"),
        ALARM("a resource alarm to clear"),
        LARGE_MESSAGE("memory for a large message");

        private final String description;

        Reason(String description) {
            this.description = description;
        }
    }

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

    boolean has(Reason reason) {
        return (reasons & 1 << reason.ordinal()) != 0;
    }

    /** Describes what the connection is waiting for; empty if reading is not paused. */
    String describe() {
        for (Reason reason : Reason.values()) {
            if (has(reason)) {
                return reason.description;
            }
        }
        return "";
    }

    /** Sets a reason. Calls do not nest: one {@link #remove} clears it. */
    public void add(Reason reason) {
        if (ended) {
            return;
        }
        if (reasons == 0) {
            transport.pauseReading();
            onPaused.run();
        }
        reasons |= 1 << reason.ordinal();
    }

    public void remove(Reason reason) {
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
