package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;

/** Creates callbacks that ignore their result. */
final class NoOpCallbackFactory {

    private NoOpCallbackFactory() {}

    /** Returns a callback that runs {@code action} on success and on failure. */
    static Callback<Void> always(Runnable action) {
        return new Callback<>() {
            @Override
            public void onSuccess(Void result) {
                action.run();
            }

            @Override
            public void onFailure(BrokerError error) {
                action.run();
            }
        };
    }
}
