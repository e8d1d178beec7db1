package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/**
 * Enforces the idle timeout and sends heartbeats (§2.4.5). It is driven by timers; reads only set a flag.
 *
 * <p>The broker advertises half of its own timeout and checks for idle output at half of the peer's.
 */
@LoopOwned
final class IdleTimes {

    interface Peer {
        void sendEmptyFrame();

        void silent();

        /** While reading is paused, lack of input does not indicate a dead peer. */
        boolean readingPaused();
    }

    private final Loop loop;
    private final Peer peer;
    private final long ownNanos;
    private final long peersHalfNanos;
    private Loop.Timer readTimer;
    private Loop.Timer writeTimer;
    private boolean wrote;
    private boolean read;

    /** A timeout of 0 disables the corresponding check. */
    IdleTimes(Loop loop, long ownMillis, long peersMillis, Peer peer) {
        this.loop = loop;
        this.peer = peer;
        this.ownNanos = TimeUnit.MILLISECONDS.toNanos(ownMillis);
        this.peersHalfNanos = TimeUnit.MILLISECONDS.toNanos(peersMillis) / 2;
        if (ownNanos > 0) {
            readTimer = loop.schedule(ownNanos, this::lookForLife);
        }
        if (peersHalfNanos > 0) {
            writeTimer = loop.schedule(peersHalfNanos, this::showLife);
        }
    }

    void wrote() {
        wrote = true;
    }

    void read() {
        read = true;
    }

    void stop() {
        if (readTimer != null) {
            readTimer.cancel();
        }
        if (writeTimer != null) {
            writeTimer.cancel();
        }
    }

    private void lookForLife() {
        if (!read && !peer.readingPaused()) {
            peer.silent();
            return;
        }
        read = false;
        readTimer = loop.schedule(ownNanos, this::lookForLife);
    }

    private void showLife() {
        writeTimer = loop.schedule(peersHalfNanos, this::showLife);
        if (!wrote) {
            peer.sendEmptyFrame();
        }
        wrote = false;
    }
}
