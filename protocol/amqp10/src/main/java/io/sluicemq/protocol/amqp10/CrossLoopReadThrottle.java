package io.sluicemq.protocol.amqp10;

import io.sluicemq.api.ProducerOperations;
import io.sluicemq.base.LoopOwned;

/** Pauses reading from a connection while the event loops it publishes to are overloaded. */
@LoopOwned
final class CrossLoopReadThrottle {

    private final Amqp10Connection connection;
    private boolean published;
    private boolean paused;

    CrossLoopReadThrottle(Amqp10Connection connection) {
        this.connection = connection;
    }

    void onPublished() {
        published = true;
    }

    /** Called after each batch of input. */
    void check(ProducerOperations client) {
        if (!published || paused) {
            return;
        }
        published = false;
        if (client.congested(this::resume)) {
            paused = true;
            connection.pauseReading();
        }
    }

    private void resume() {
        paused = false;
        connection.resumeReading();
    }
}
