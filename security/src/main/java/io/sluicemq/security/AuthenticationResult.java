package io.sluicemq.security;

import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserPrincipal;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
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

    /**
     * A result that an identity provider decides.
     *
     * @param guessable whether login throttling applies, which it does to a password but not to a signed token
     * @param executor runs the verification, or throws {@link RejectedExecutionException}
     * @param verification blocks, and returns the user or throws {@link AuthenticationException}
     */
    record Remote(String user, boolean guessable, Executor executor, Supplier<UserPrincipal> verification)
            implements AuthenticationResult {}

    static AuthenticationResult success(UserPrincipal principal) {
        return new Immediate(new SaslStep.Success(principal, null));
    }
}
