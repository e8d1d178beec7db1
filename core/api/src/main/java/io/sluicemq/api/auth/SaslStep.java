package io.sluicemq.api.auth;

import org.jspecify.annotations.Nullable;

/** The next step of a {@link SaslExchange} after a valid response. Byte arrays are not copied. */
public sealed interface SaslStep {

    /** A challenge, possibly empty, to which the peer must respond. */
    record Challenge(byte[] data) implements SaslStep {}

    /**
     * Authentication succeeded.
     *
     * @param additionalData data to send with the outcome, or null. A protocol whose outcome cannot carry data sends it
     *     as a challenge and waits for an empty response first (RFC 4422 §3.6).
     */
    record Success(UserPrincipal user, byte @Nullable [] additionalData) implements SaslStep {}
}
