package io.sluicemq.security;

import io.sluicemq.api.auth.SaslStep;
import io.sluicemq.api.auth.UserPrincipal;
import java.util.function.Supplier;

/** The result of evaluating a SASL response. */
sealed interface AuthenticationResult {

    /** A result that needs no further verification. */
    sealed interface Decided extends AuthenticationResult {}

    record Immediate(SaslStep step) implements Decided {}

    record Failed(AuthenticationException failure) implements Decided {}

    /**
     * A result that requires password hashing, which must not run on an event loop.
     *
     * @param user the claimed user name
     * @param mismatch whether a fast comparison, which would have accepted the correct password, has already failed
     * @param verification returns the next step or throws {@link AuthenticationException}
     */
    record Deferred(String user, boolean mismatch, Supplier<SaslStep> verification) implements AuthenticationResult {}

    /**
     * A result that an identity provider decides.
     *
     * @param guessable whether login throttling applies, which it does to a password but not to a signed token
     * @param queue the provider's queue
     * @param verification blocks, and returns the user or throws {@link AuthenticationException}
     */
    record Remote(String user, boolean guessable, VerificationQueue queue, Supplier<UserPrincipal> verification)
            implements AuthenticationResult {}

    static AuthenticationResult success(UserPrincipal principal) {
        return new Immediate(new SaslStep.Success(principal, null));
    }
}
