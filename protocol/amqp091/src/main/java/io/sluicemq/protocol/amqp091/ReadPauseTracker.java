package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.TransportConnection;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameDecoder;

/** Tracks why reading from a connection is paused. The transport is paused while at least one reason is set. */
@LoopOwned
final class ReadPauseTracker {

    enum Reason {
        HANDSHAKE("the broker to complete the handshake"),
        PARKED("its pending requests to complete"),
        CONGESTION("congested event loops or the disk to catch up"),
        YIELDING("its turn to route messages"),
        THROTTLED("consumers to catch up"),
        FULL_ADDRESS("capacity in a full address"),
        OUTPUT("the client to read pending output");

        private final String description;

        Reason(String description) {
            this.description = description;
        }
    }

    private final TransportConnection transport;
    private final FrameDecoder decoder;
    private int reasons;

    ReadPauseTracker(TransportConnection transport, FrameDecoder decoder) {
        this.transport = transport;
        this.decoder = decoder;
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

    void add(Reason reason) {
        if (reasons == 0) {
            transport.pauseReading();
            decoder.pause();
        }
        reasons |= 1 << reason.ordinal();
    }

    void remove(Reason reason) {
        int bit = 1 << reason.ordinal();
        if ((reasons & bit) != 0) {
            reasons &= ~bit;
            if (reasons == 0) {
                transport.resumeReading();
            }
        }
    }

    /** Resumes reading unconditionally, so that close-ok can be received. */
    void removeAll() {
        if (reasons != 0) {
            reasons = 0;
            transport.resumeReading();
        }
    }

    /** Clears all reasons without touching the transport, which is closed. */
    void reset() {
        reasons = 0;
    }
}
