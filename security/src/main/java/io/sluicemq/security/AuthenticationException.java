package io.sluicemq.security;

import org.jspecify.annotations.Nullable;

/** Thrown when a login fails. The message is intended for the log and contains no secrets. */
final class AuthenticationException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final @Nullable String user;
    private final boolean clientFault;

    /** {@code user} is the claimed name, or null if the peer sent none. */
    AuthenticationException(@Nullable String user, String reason) {
        this(user, reason, true);
    }

    private AuthenticationException(@Nullable String user, String reason, boolean clientFault) {
        super(reason, null, false, false);
        this.user = user;
        this.clientFault = clientFault;
    }

    /** Rejects a login because of throttling or overload, regardless of its credentials. */
    static AuthenticationException notEvaluated(@Nullable String user, String reason) {
        return new AuthenticationException(user, reason, false);
    }

    /** Returns whether the failure counts towards login throttling. */
    boolean isClientFault() {
        return clientFault;
    }

    static AuthenticationException malformed(String reason) {
        return new AuthenticationException(null, reason);
    }

    @Nullable
    String user() {
        return user;
    }
}
