package io.sluicemq.protocol.amqp10.terminus;

import java.util.function.Consumer;

/** Receives a result or an AMQP 1.0 error, exactly once, on the connection's event loop and possibly synchronously. */
public interface TerminusCallback<T> {

    void onSuccess(T result);

    void onFailure(Amqp10Error error);

    /** Returns a callback that runs {@code then} on success and forwards failure to {@code callback}. */
    static <T> TerminusCallback<T> chain(TerminusCallback<?> callback, Consumer<T> then) {
        return new TerminusCallback<>() {
            @Override
            public void onSuccess(T result) {
                then.accept(result);
            }

            @Override
            public void onFailure(Amqp10Error error) {
                callback.onFailure(error);
            }
        };
    }
}
