package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.TransportConnection;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;

/**
 * Shares a connection's socket among its links in round-robin slices, so that a large message does not block others.
 *
 * <p>Invariant: links wait here only while the socket is not writable or {@link #pump} is running.
 */
@LoopOwned
final class LinkOutputScheduler {

    interface Source {

        /** Sends one slice; returns whether more could be sent immediately. */
        boolean sendSlice();
    }

    private final TransportConnection transport;
    private final ArrayDeque<Source> waiting = new ArrayDeque<>(0);
    private boolean pumping;
    private boolean stopped;

    LinkOutputScheduler(TransportConnection transport) {
        this.transport = transport;
    }

    boolean canSendNow() {
        return waiting.isEmpty() && transport.isWritable();
    }

    boolean isWritable() {
        return transport.isWritable();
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
            while (!waiting.isEmpty() && transport.isWritable()) {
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
