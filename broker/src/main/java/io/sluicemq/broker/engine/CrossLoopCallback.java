package io.sluicemq.broker.engine;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.Loop;

/** Completes a callback on its caller's loop from any loop, passed as {@code here}. */
record CrossLoopCallback<T>(Loop callerLoop, Callback<T> callback) {

    void done(Loop here, T result) {
        here.send(callerLoop, () -> callback.onSuccess(result));
    }

    void failed(Loop here, BrokerError error) {
        here.send(callerLoop, () -> callback.onFailure(error));
    }

    /** Fails if {@code error} is not null; otherwise succeeds with {@code result}. */
    void complete(Loop here, BrokerError error, T result) {
        if (error != null) {
            failed(here, error);
        } else {
            done(here, result);
        }
    }
}
