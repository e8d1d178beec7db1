package io.sluicemq.api.auth;

/** The login of a user whom an identity provider authenticated. Thread-safe. */
public interface ExternalLogin {

    /** The expiry time of a login that does not expire. */
    long NEVER = Long.MAX_VALUE;

    /** Returns whether a secret has the form of a JSON Web Token in compact serialization (RFC 7519 §3). */
    static boolean isToken(String secret) {
        return secret.startsWith("eyJ") && secret.indexOf('.') != secret.lastIndexOf('.');
    }

    /** Returns the provider and the user's identifier there, such as {@code ldap:ann}. */
    String id();

    /** Returns when the credentials expire, in epoch milliseconds. A renewal changes the time. */
    long expiryMillis();

    /**
     * Keeps the permissions of the login up to date until the returned action runs.
     *
     * @param onChange called on any thread after the provider or a renewal has changed the permissions or the expiry
     *     time; must not block
     */
    Runnable watch(Runnable onChange);
}
