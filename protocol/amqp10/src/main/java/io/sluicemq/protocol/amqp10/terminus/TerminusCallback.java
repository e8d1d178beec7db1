package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Receives a result or an AMQP 1.0 error, exactly once, on the connection's event loop and possibly synchronously. */
public interface TerminusCallback<T extends @Nullable Object> {

    void onSuccess(T result);

    void onFailure(Amqp10Error error);

    default void onBrokerError(BrokerError error) {
        onFailure(Amqp10Error.of(error));
    }

    /** Returns a broker callback that runs {@code then} on success and forwards failure to this one. */
    default <R extends @Nullable Object> Callback<R> after(Consumer<R> then) {
        return Callback.of(then, this::onBrokerError);
    }

    /** Returns a callback that runs {@code then} on success and forwards failure to this one. */
    default <R extends @Nullable Object> TerminusCallback<R> chain(Consumer<R> then) {
        return of(then, this::onFailure);
    }

    static <T extends @Nullable Object> TerminusCallback<T> of(Consumer<T> done, Consumer<Amqp10Error> failed) {
        return new TerminusCallback<>() {
            @Override
            public void onSuccess(T result) {
                done.accept(result);
            }

            @Override
            public void onFailure(Amqp10Error error) {
                failed.accept(error);
            }
        };
    }
}
