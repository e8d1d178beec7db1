package io.sluicemq.api.auth;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/**
 * One SASL authentication exchange (RFC 4422 §3). Each response yields a challenge or an outcome; the number and size
 * of responses are limited. Owned by the event loop that started it. An abandoned exchange needs no cleanup.
 */
@LoopOwned
public interface SaslExchange {

    /**
     * Evaluates the next response. Must not be called while a callback is pending or after the outcome.
     *
     * @param response null only if the peer sent no initial response, which differs from an empty one
     * @param callback receives the next step, or an error that ends the exchange: {@link BrokerError.LoginRefused}, or
     *     {@link BrokerError.Unavailable} if the client should try again later
     */
    void respond(byte @Nullable [] response, Callback<SaslStep> callback);
}
