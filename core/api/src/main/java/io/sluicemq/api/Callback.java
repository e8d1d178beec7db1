package io.sluicemq.api;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Receives the result of an asynchronous request. Exactly one method is called, once, on the requester's event loop,
 * possibly before the request method returns.
 */
public interface Callback<T extends @Nullable Object> {

    void onSuccess(T result);

    void onFailure(BrokerError error);

    static <T extends @Nullable Object> Callback<T> of(Consumer<T> done, Consumer<BrokerError> failed) {
        return new Callback<T>() {
            @Override
            public void onSuccess(T result) {
                done.accept(result);
            }

            @Override
            public void onFailure(BrokerError error) {
                failed.accept(error);
            }
        };
    }

    /** Returns the callback of a request that has no result. */
    static Callback<@Nullable Void> then(Runnable done, Consumer<BrokerError> failed) {
        return Callback.<@Nullable Void>of(result -> done.run(), failed);
    }

    /** Returns a callback that runs {@code action} on success and on failure. */
    static Callback<@Nullable Void> always(Runnable action) {
        return then(action, error -> action.run());
    }

    /** Fails the callback if there is an error, and returns whether it did. */
    static boolean rejectIf(@Nullable BrokerError error, Callback<?> callback) {
        if (error != null) {
            callback.onFailure(error);
        }
        return error != null;
    }
}
