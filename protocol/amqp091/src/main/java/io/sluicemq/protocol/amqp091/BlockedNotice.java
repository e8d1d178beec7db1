package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;

/**
 * Sends connection.blocked and connection.unblocked (RabbitMQ extension) to clients that declare the capability. The
 * client is notified once for the first cause, and once when the last cause clears.
 */
@LoopOwned
final class BlockedNotice {

    enum Cause {
        SHORTAGE,
        /** Reading is paused because the client kept publishing to a full address. */
        FULL_ADDRESS
    }

    private final ConnectionSession connection;
    private int causes;
    private boolean told;

    BlockedNotice(ConnectionSession connection) {
        this.connection = connection;
    }

    /** Adds a cause; {@code reason} is the human-readable text sent to the client. */
    void add(Cause cause, String reason) {
        causes |= 1 << cause.ordinal();
        if (!told && connection.running() && connection.peer().can("connection.blocked")) {
            told = true;
            FrameEncoder.connectionBlocked(connection.out(), reason);
        }
    }

    void remove(Cause cause) {
        causes &= ~(1 << cause.ordinal());
        if (told && causes == 0) {
            told = false;
            if (connection.running()) {
                FrameEncoder.connectionUnblocked(connection.out());
            }
        }
    }
}
