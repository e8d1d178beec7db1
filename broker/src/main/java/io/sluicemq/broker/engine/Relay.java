package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Reply;
import io.sluicemq.base.Loop;

/** Completes a callback on its caller's loop from any loop, passed as {@code here}. */
record Relay<T>(Loop clientLoop, Reply<T> reply) {

    void done(Loop here, T result) {
        here.send(clientLoop, () -> reply.done(result));
    }

    void failed(Loop here, BrokerError error) {
        here.send(clientLoop, () -> reply.failed(error));
    }

    /** Fails if {@code error} is not null; otherwise succeeds with {@code result}. */
    void answer(Loop here, BrokerError error, T result) {
        if (error != null) {
            failed(here, error);
        } else {
            done(here, result);
        }
    }
}
