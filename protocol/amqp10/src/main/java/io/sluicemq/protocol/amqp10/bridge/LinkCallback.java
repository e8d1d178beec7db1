package io.sluicemq.protocol.amqp10.bridge;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import java.util.function.Consumer;

/** Adapts two functions to a {@link Callback}. */
record LinkCallback<T>(Consumer<T> success, Consumer<BrokerError> failure) implements Callback<T> {

    /** Runs {@code done} whatever the result. */
    static <T> Callback<T> always(Runnable done) {
        return new LinkCallback<>(result -> done.run(), error -> done.run());
    }

    @Override
    public void onSuccess(T result) {
        success.accept(result);
    }

    @Override
    public void onFailure(BrokerError error) {
        failure.accept(error);
    }
}
