package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Reply;

/** Creates callbacks that ignore their result. */
final class Answers {

    private Answers() {}

    /** Returns a callback that runs {@code action} on success and on failure. */
    static Reply<Void> either(Runnable action) {
        return new Reply<>() {
            @Override
            public void done(Void result) {
                action.run();
            }

            @Override
            public void failed(BrokerError error) {
                action.run();
            }
        };
    }
}
