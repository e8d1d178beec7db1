package io.sluicemq.broker.eventloop;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.Loop;
import org.jspecify.annotations.Nullable;

/** Completes a callback on its caller's loop from any loop, passed as {@code here}. */
public record CrossLoopCallback<T extends @Nullable Object>(Loop callerLoop, Callback<T> callback) {

    public void done(Loop here, T result) {
        here.send(callerLoop, () -> callback.onSuccess(result));
    }

    public void failed(Loop here, BrokerError error) {
        here.send(callerLoop, () -> callback.onFailure(error));
    }

    /** Fails if {@code error} is not null; otherwise succeeds with {@code result}. */
    public void complete(Loop here, @Nullable BrokerError error, T result) {
        if (error != null) {
            failed(here, error);
        } else {
            done(here, result);
        }
    }
}
