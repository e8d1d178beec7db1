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
final class IdleTimeoutMonitor {

    interface Listener {
        void sendEmptyFrame();

        void onIdleTimeout();

        /** While reading is paused, lack of input does not indicate a dead peer. */
        boolean readingPaused();
    }

    private final Loop loop;
    private final Listener listener;
    private final long readTimeoutNanos;
    private final long writeIntervalNanos;
    private Loop.Timer readTimer;
    private Loop.Timer writeTimer;
    private boolean wrote;
    private boolean read;

    /** A timeout of 0 disables the corresponding check. */
    IdleTimeoutMonitor(Loop loop, long localMillis, long remoteMillis, Listener listener) {
        this.loop = loop;
        this.listener = listener;
        this.readTimeoutNanos = TimeUnit.MILLISECONDS.toNanos(localMillis);
        this.writeIntervalNanos = TimeUnit.MILLISECONDS.toNanos(remoteMillis) / 2;
        if (readTimeoutNanos > 0) {
            readTimer = loop.schedule(readTimeoutNanos, this::checkReadIdle);
        }
        if (writeIntervalNanos > 0) {
            writeTimer = loop.schedule(writeIntervalNanos, this::checkWriteIdle);
        }
    }

    void onWrite() {
        wrote = true;
    }

    void onRead() {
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

    private void checkReadIdle() {
        if (!read && !listener.readingPaused()) {
            listener.onIdleTimeout();
            return;
        }
        read = false;
        readTimer = loop.schedule(readTimeoutNanos, this::checkReadIdle);
    }

    private void checkWriteIdle() {
        writeTimer = loop.schedule(writeIntervalNanos, this::checkWriteIdle);
        if (!wrote) {
            listener.sendEmptyFrame();
        }
        wrote = false;
    }
}
