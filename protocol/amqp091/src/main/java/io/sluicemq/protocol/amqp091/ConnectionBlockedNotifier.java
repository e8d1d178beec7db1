package io.sluicemq.protocol.amqp091;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;

/**
 * Sends connection.blocked and connection.unblocked (RabbitMQ extension) to clients that declare the capability. The
 * client is notified once for the first cause, and once when the last cause clears.
 */
@LoopOwned
final class ConnectionBlockedNotifier {

    enum Cause {
        RESOURCE_ALARM,
        /** Reading is paused because the client kept publishing to a full address. */
        FULL_ADDRESS
    }

    private final Amqp091Connection connection;
    private int causes;
    private boolean notified;

    ConnectionBlockedNotifier(Amqp091Connection connection) {
        this.connection = connection;
    }

    /** Adds a cause; {@code reason} is the human-readable text sent to the client. */
    void add(Cause cause, String reason) {
        causes |= 1 << cause.ordinal();
        if (!notified && connection.running() && connection.peer().supports("connection.blocked")) {
            notified = true;
            FrameEncoder.connectionBlocked(connection.out(), reason);
        }
    }

    void remove(Cause cause) {
        causes &= ~(1 << cause.ordinal());
        if (notified && causes == 0) {
            notified = false;
            if (connection.running()) {
                FrameEncoder.connectionUnblocked(connection.out());
            }
        }
    }
}
