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
final class HeartbeatMonitor {

    /** The monitored connection. */
    interface Peer {
        void sendHeartbeat();

        void onTimeout(int heartbeatSeconds);

        /** The peer is not timed out while reading is paused. */
        boolean readingPaused();
    }

    private final Loop loop;
    private final Peer peer;
    private final int seconds;
    private final long checkIntervalNanos;
    private Loop.Timer timer;
    private boolean wrote;
    private boolean read;
    private int missedChecks;

    /** @param seconds the negotiated interval, greater than 0 */
    HeartbeatMonitor(Loop loop, int seconds, Peer peer) {
        this.loop = loop;
        this.peer = peer;
        this.seconds = seconds;
        this.checkIntervalNanos = TimeUnit.SECONDS.toNanos(seconds) / 2;
        this.timer = loop.schedule(checkIntervalNanos, this::check);
    }

    int seconds() {
        return seconds;
    }

    void onWrite() {
        wrote = true;
    }

    void onRead() {
        read = true;
    }

    void stop() {
        timer.cancel();
    }

    private void check() {
        if (read || peer.readingPaused()) {
            missedChecks = 0;
        } else if (++missedChecks >= 4) {
            peer.onTimeout(seconds);
            return;
        }
        timer = loop.schedule(checkIntervalNanos, this::check);
        if (!wrote) {
            peer.sendHeartbeat();
        }
        wrote = false;
        read = false;
    }
}
