package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Wire;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;

/**
 * Shares a connection's socket among its links in round-robin slices, so that a large message does not block others.
 *
 * <p>Invariant: links wait here only while the socket is not writable or {@link #pump} is running.
 */
@LoopOwned
final class Output {

    interface Source {

        /** Sends one slice; returns whether more could be sent immediately. */
        boolean sendSlice();
    }

    private final Wire wire;
    private final ArrayDeque<Source> waiting = new ArrayDeque<>(0);
    private boolean pumping;
    private boolean stopped;

    Output(Wire wire) {
        this.wire = wire;
    }

    boolean isFree() {
        return waiting.isEmpty() && wire.isWritable();
    }

    boolean hasRoom() {
        return wire.isWritable();
    }

    /** Schedules a link, which must not already be scheduled. */
    void add(Source source) {
        waiting.addLast(source);
        pump();
    }

    void remove(Source source) {
        waiting.remove(source);
    }

    /** Lets the waiting links send while the socket is writable. */
    void pump() {
        if (pumping || stopped) {
            return;
        }
        pumping = true;
        try {
            while (!waiting.isEmpty() && wire.isWritable()) {
                Source next = waiting.pollFirst();
                if (next.sendSlice()) {
                    waiting.addLast(next);
                }
            }
        } finally {
            pumping = false;
        }
    }

    void stop() {
        stopped = true;
        waiting.clear();
    }
}
