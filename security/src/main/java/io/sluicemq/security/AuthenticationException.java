package io.sluicemq.security;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.ExternalLogin;
import org.jspecify.annotations.Nullable;

/** Thrown when a login fails. The message is intended for the log and contains no secrets. */
public final class AuthenticationException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private static final String MISSING = BrokerError.LoginRefused.MISSING_CREDENTIALS.reason();

    private enum Cause {
        CREDENTIALS, UNTHROTTLED, PROVIDER
    }

    private final @Nullable String user;
    private final Cause cause;

    /** {@code user} is the claimed name, or null if the peer sent none. */
    public AuthenticationException(@Nullable String user, String reason) {
        this(user, reason, Cause.CREDENTIALS);
    }

    private AuthenticationException(@Nullable String user, String reason, Cause cause) {
        super(reason, null, false, false);
        // A client may have sent its token in the wrong field.
        this.user = user != null && ExternalLogin.isToken(user) ? "" : user;
        this.cause = cause;
    }

    /** Rejects a login because of throttling or overload, regardless of its credentials. */
    static AuthenticationException notEvaluated(@Nullable String user, String reason) {
        return new AuthenticationException(user, reason, Cause.UNTHROTTLED);
    }

    /** Rejects a login because its identity provider is unavailable. It does not count as a failed login. */
    static AuthenticationException unavailable(String user, String reason) {
        return new AuthenticationException(user, reason, Cause.PROVIDER);
    }

    /** Returns the same failure for credentials that cannot be guessed, so that it locks no other client out. */
    AuthenticationException unthrottled() {
        return isClientFault() ? notEvaluated(user, String.valueOf(getMessage())) : this;
    }

    boolean isProviderFault() {
        return cause == Cause.PROVIDER;
    }

    /** Returns whether the failure counts towards login throttling. */
    boolean isClientFault() {
        return cause == Cause.CREDENTIALS;
    }

    /** A client without credentials guesses nothing, so it is not throttled. */
    static AuthenticationException missingCredentials() {
        return notEvaluated(null, MISSING);
    }

    boolean isMissingCredentials() {
        return MISSING.equals(getMessage());
    }

    static AuthenticationException malformed(String reason) {
        return new AuthenticationException(null, reason);
    }

    @Nullable
    String user() {
        return user;
    }
}
