package io.sluicemq.security;

import io.sluicemq.api.auth.SaslStep;
import org.jspecify.annotations.Nullable;

/** The server side of a SASL mechanism for one exchange. Runs on an event loop and never blocks. */
interface SaslMechanism {

    /**
     * Evaluates the next response.
     *
     * @param response null if the peer sent no initial response
     * @throws AuthenticationException if authentication fails, which ends the exchange
     */
    AuthenticationResult evaluate(byte @Nullable [] response);

    /** Prompts a peer that sent no initial response in a client-first mechanism (RFC 4422 §5). */
    static AuthenticationResult emptyChallenge() {
        return new AuthenticationResult.Immediate(new SaslStep.Challenge(new byte[0]));
    }
}
