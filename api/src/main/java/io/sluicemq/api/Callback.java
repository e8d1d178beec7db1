package io.sluicemq.api;

import org.jspecify.annotations.Nullable;

/**
 * Receives the result of an asynchronous request. Exactly one method is called, once, on the requester's event loop,
 * possibly before the request method returns.
 */
public interface Callback<T extends @Nullable Object> {

    void onSuccess(T result);

    void onFailure(BrokerError error);
}
