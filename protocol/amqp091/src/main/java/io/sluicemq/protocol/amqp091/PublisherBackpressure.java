package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.ProducerOperations;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.ConnectionBlockedNotifier.Cause;
import io.sluicemq.protocol.amqp091.ReadPauseTracker.Reason;

/**
 * Connection-wide backpressure. During a resource alarm, publishes are parked and connection.blocked is sent. While the
 * target event loops are congested, reading is paused.
 */
@LoopOwned
final class PublisherBackpressure {

    private final ReadPauseTracker pauses;
    private final ConnectionBlockedNotifier notifier;
    private final Runnable caughtUp = this::caughtUp;
    private boolean publishedSinceCheck;
    private boolean hasPublished;
    private boolean congested;
    private String alarm;

    PublisherBackpressure(ReadPauseTracker pauses, ConnectionBlockedNotifier notifier) {
        this.pauses = pauses;
        this.notifier = notifier;
    }

    void onPublished() {
        publishedSinceCheck = true;
        hasPublished = true;
    }

    /** Called after each batch of input; pauses reading if its publishes have congested other event loops. */
    void check(ProducerOperations session) {
        if (publishedSinceCheck && !congested) {
            publishedSinceCheck = false;
            if (session.congested(caughtUp)) {
                congested = true;
                pauses.add(Reason.CONGESTION);
            }
        }
    }

    private void caughtUp() {
        congested = false;
        pauses.remove(Reason.CONGESTION);
    }

    /** Whether an incoming publish must be parked. Notifies the client the first time. */
    boolean blocksPublishes() {
        if (alarm == null) {
            return false;
        }
        hasPublished = true;
        notifier.add(Cause.RESOURCE_ALARM, alarm);
        return true;
    }

    /** Returns the alarm that blocks this connection; empty if there is none or the client has not published. */
    String reason() {
        return alarm == null || !hasPublished ? "" : alarm;
    }

    void onAlarmRaised(String reason) {
        alarm = reason;
        if (hasPublished) {
            notifier.add(Cause.RESOURCE_ALARM, alarm);
        }
    }

    void onAlarmCleared() {
        alarm = null;
        notifier.remove(Cause.RESOURCE_ALARM);
    }
}
