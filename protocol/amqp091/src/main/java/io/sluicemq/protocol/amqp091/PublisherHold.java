package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Client;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.BlockedNotice.Cause;
import io.sluicemq.protocol.amqp091.ReadingPauses.Reason;

/**
 * Connection-wide backpressure. During a resource alarm, publishes are parked and connection.blocked is sent. While the
 * target event loops are congested, reading is paused.
 */
@LoopOwned
final class PublisherHold {

    private final ReadingPauses pauses;
    private final BlockedNotice blocked;
    private final Runnable caughtUp = this::caughtUp;
    private boolean publishedSinceCheck;
    private boolean hasPublished;
    private boolean behind;
    private String shortage;

    PublisherHold(ReadingPauses pauses, BlockedNotice blocked) {
        this.pauses = pauses;
        this.blocked = blocked;
    }

    void published() {
        publishedSinceCheck = true;
        hasPublished = true;
    }

    /** Called after each batch of input; pauses reading if its publishes have congested other event loops. */
    void check(Client client) {
        if (publishedSinceCheck && !behind) {
            publishedSinceCheck = false;
            if (client.congested(caughtUp)) {
                behind = true;
                pauses.add(Reason.BROKER);
            }
        }
    }

    private void caughtUp() {
        behind = false;
        pauses.remove(Reason.BROKER);
    }

    /** Whether an incoming publish must be parked. Notifies the client the first time. */
    boolean holds() {
        if (shortage == null) {
            return false;
        }
        hasPublished = true;
        blocked.add(Cause.SHORTAGE, shortage);
        return true;
    }

    /** Returns the alarm that blocks this connection; empty if there is none or the client has not published. */
    String reason() {
        return shortage == null || !hasPublished ? "" : shortage;
    }

    void resourcesLow(String reason) {
        shortage = reason;
        if (hasPublished) {
            blocked.add(Cause.SHORTAGE, shortage);
        }
    }

    void resourcesRecovered() {
        shortage = null;
        blocked.remove(Cause.SHORTAGE);
    }
}
