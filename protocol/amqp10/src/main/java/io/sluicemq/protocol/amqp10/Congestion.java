package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.Client;
import io.sluicemq.base.LoopOwned;

/** Pauses reading from a connection while the event loops it publishes to are overloaded. */
@LoopOwned
final class Congestion {

    private final ConnectionSession connection;
    private boolean published;
    private boolean waiting;

    Congestion(ConnectionSession connection) {
        this.connection = connection;
    }

    void published() {
        published = true;
    }

    /** Called after each batch of input. */
    void check(Client client) {
        if (!published || waiting) {
            return;
        }
        published = false;
        if (client.congested(this::over)) {
            waiting = true;
            connection.holdReading();
        }
    }

    private void over() {
        waiting = false;
        connection.readAgain();
    }
}
