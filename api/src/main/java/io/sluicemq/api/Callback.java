package io.sluicemq.api;

/**
 * Receives the result of an asynchronous request. Exactly one method is called, once, on the requester's event loop,
 * possibly before the request method returns.
 */
public interface Callback<T> {

    void onSuccess(T result);

    void onFailure(BrokerError error);
}
