package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.security.SecureRandom;
import java.util.Arrays;

/** Generates fake SCRAM keys with a stable salt for unknown user names, to prevent user enumeration. Immutable. */
final class Decoys {

    private static final int SALT_BYTES = 16;

    private final byte[] secret;
    private final boolean slow;

    /**
     * Creates a generator.
     *
     * @param secret the secret stored in the users file; null for a random one
     * @param slow whether real passwords use the full iteration count
     */
    Decoys(byte[] secret, boolean slow) {
        this.secret = secret == null ? random() : secret.clone();
        this.slow = slow;
    }

    static byte[] random() {
        byte[] bytes = new byte[32];
        new SecureRandom().nextBytes(bytes);
        return bytes;
    }

    boolean areSlow() {
        return slow;
    }

    /** Returns keys that match no password. */
    ScramKeys keys(ScramHash hash, String preparedName) {
        byte[] name = (hash.mechanism() + '\0' + preparedName).getBytes(UTF_8);
        byte[] all = hash.hmac(secret, name);
        int iterations = slow ? hash.iterations() : ScramKeys.LEAST_ITERATIONS;
        byte[] none = hash.hmac(all, secret);
        return new ScramKeys(iterations, Arrays.copyOf(all, SALT_BYTES), none, none);
    }
}
