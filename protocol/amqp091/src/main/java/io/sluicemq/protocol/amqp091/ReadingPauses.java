package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Wire;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameDecoder;

/** Tracks why reading from a connection is paused. The transport is paused while at least one reason is set. */
@LoopOwned
final class ReadingPauses {

    enum Reason {
        ANSWER("the broker to complete the handshake"),
        PARKED("its pending requests to complete"),
        BROKER("congested event loops or the disk to catch up"),
        PACE("consumers to catch up"),
        FULL_ADDRESS("capacity in a full address"),
        OUTPUT("the client to read pending output");

        private final String words;

        Reason(String words) {
            this.words = words;
        }
    }

    private final Wire wire;
    private final FrameDecoder decoder;
    private int reasons;

    ReadingPauses(Wire wire, FrameDecoder decoder) {
        this.wire = wire;
        this.decoder = decoder;
    }

    boolean any() {
        return reasons != 0;
    }

    boolean has(Reason reason) {
        return (reasons & 1 << reason.ordinal()) != 0;
    }

    /** Describes what the connection is waiting for; empty if reading is not paused. */
    String inWords() {
        for (Reason reason : Reason.values()) {
            if (has(reason)) {
                return reason.words;
            }
        }
        return "";
    }

    void add(Reason reason) {
        if (reasons == 0) {
            wire.pauseReading();
            decoder.pause();
        }
        reasons |= 1 << reason.ordinal();
    }

    void remove(Reason reason) {
        int bit = 1 << reason.ordinal();
        if ((reasons & bit) != 0) {
            reasons &= ~bit;
            if (reasons == 0) {
                wire.resumeReading();
            }
        }
    }

    /** Resumes reading unconditionally, so that close-ok can be received. */
    void removeAll() {
        if (reasons != 0) {
            reasons = 0;
            wire.resumeReading();
        }
    }

    /** Clears all reasons without touching the transport, which is closed. */
    void forget() {
        reasons = 0;
    }
}
