package io.sluicemq.security;

import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserPrincipal;
import java.util.function.Supplier;

/** The result of evaluating a SASL response that was not rejected immediately. */
sealed interface AuthenticationResult {

    record Immediate(SaslStep step) implements AuthenticationResult {}

    /**
     * A result that requires password hashing, which must not run on an event loop.
     *
     * @param user the claimed user name
     * @param verification returns the next step or throws {@link AuthenticationException}
     */
    record Deferred(String user, Supplier<SaslStep> verification) implements AuthenticationResult {}

    static AuthenticationResult success(UserPrincipal principal) {
        return new Immediate(new SaslStep.Success(principal, null));
    }
}
