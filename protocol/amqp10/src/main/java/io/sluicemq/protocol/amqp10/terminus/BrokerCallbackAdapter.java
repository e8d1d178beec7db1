package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import java.util.function.Consumer;

/** Adapts two lambdas to a broker callback. */
public record BrokerCallbackAdapter<T>(Consumer<T> then, Consumer<BrokerError> otherwise) implements Callback<T> {

    /** Runs {@code then} on success and forwards failure as an AMQP 1.0 error. */
    static <T> BrokerCallbackAdapter<T> chain(TerminusCallback<?> callback, Consumer<T> then) {
        return new BrokerCallbackAdapter<>(then, error -> callback.onFailure(Amqp10Error.of(error)));
    }

    /** Ignores the result, for best-effort deletions. */
    static <T> BrokerCallbackAdapter<T> ignore() {
        return new BrokerCallbackAdapter<>(result -> {}, error -> {});
    }

    @Override
    public void onSuccess(T result) {
        then.accept(result);
    }

    @Override
    public void onFailure(BrokerError error) {
        otherwise.accept(error);
    }
}
