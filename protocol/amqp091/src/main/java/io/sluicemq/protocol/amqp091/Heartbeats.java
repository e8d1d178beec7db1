package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/**
 * Sends and monitors heartbeats (spec §4.2.7). Driven by a timer, so heartbeats continue while reading is paused.
 *
 * <p>A check runs twice per interval and sends a heartbeat if nothing was written since the previous check. The peer
 * times out after two intervals without input while reading was enabled.
 */
@LoopOwned
final class Heartbeats {

    /** The monitored connection. */
    interface Peer {
        void sendHeartbeat();

        void silent(int heartbeatSeconds);

        /** The peer is not timed out while reading is paused. */
        boolean readingPaused();
    }

    private final Loop loop;
    private final Peer peer;
    private final int seconds;
    private final long halfNanos;
    private Loop.Timer timer;
    private boolean wrote;
    private boolean read;
    private int silentHalves;

    /** @param seconds the negotiated interval, greater than 0 */
    Heartbeats(Loop loop, int seconds, Peer peer) {
        this.loop = loop;
        this.peer = peer;
        this.seconds = seconds;
        this.halfNanos = TimeUnit.SECONDS.toNanos(seconds) / 2;
        this.timer = loop.schedule(halfNanos, this::look);
    }

    int seconds() {
        return seconds;
    }

    void wrote() {
        wrote = true;
    }

    void read() {
        read = true;
    }

    void stop() {
        timer.cancel();
    }

    private void look() {
        if (read || peer.readingPaused()) {
            silentHalves = 0;
        } else if (++silentHalves >= 4) {
            peer.silent(seconds);
            return;
        }
        timer = loop.schedule(halfNanos, this::look);
        if (!wrote) {
            peer.sendHeartbeat();
        }
        wrote = false;
        read = false;
    }
}
