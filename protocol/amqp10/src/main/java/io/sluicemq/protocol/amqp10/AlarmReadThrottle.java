package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.LoopOwned;

/**
 * Pauses reading from a connection that keeps sending on links that a resource alarm has blocked. Credit counts
 * messages, not bytes, so the transfers that a client queued before its credit was revoked can exceed the heap.
 */
@LoopOwned
final class AlarmReadThrottle {

    private final Amqp10Connection connection;
    private long receivedBytes;
    private boolean paused;

    AlarmReadThrottle(Amqp10Connection connection) {
        this.connection = connection;
    }

    /** Counts a message that has arrived on a blocked link. */
    void onReceived(int bytes) {
        receivedBytes += bytes;
        long excessBytes = receivedBytes - connection.client().fairShareBytes();
        // Acknowledgements may end the alarm, so a connection that consumes can also use up a regular window.
        if (!paused
                && excessBytes > 0
                && (excessBytes > connection.options().windowBytes() || !connection.hasConsumers())) {
            paused = true;
            connection.pauseReading();
        }
    }

    void onAlarmCleared() {
        receivedBytes = 0;
        resume();
    }

    /** Resumes reading until the next message on a blocked link. */
    void resume() {
        if (paused) {
            paused = false;
            connection.resumeReading();
        }
    }
}
