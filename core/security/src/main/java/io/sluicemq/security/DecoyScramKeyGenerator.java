package io.sluicemq.security;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.base.CryptoFunctions;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Generates fake SCRAM keys with a stable salt for unknown user names, to prevent user enumeration. Immutable. */
final class DecoyScramKeyGenerator {

    private static final int SALT_BYTES = 16;

    private final byte[] secret;
    private final boolean slow;

    /**
     * Creates a generator.
     *
     * @param secret the secret stored in the users file; null for a random one
     * @param slow whether real passwords use the full iteration count
     */
    DecoyScramKeyGenerator(byte @Nullable [] secret, boolean slow) {
        this.secret = secret == null ? newSecret() : secret.clone();
        this.slow = slow;
    }

    static byte[] newSecret() {
        return CryptoFunctions.randomBytes(32);
    }

    boolean isSlow() {
        return slow;
    }

    /** Returns keys that match no password. */
    ScramKeys keys(ScramHash hash, String preparedName) {
        byte[] name = (hash.mechanism() + '\0' + preparedName).getBytes(UTF_8);
        byte[] seed = hash.hmac(secret, name);
        int iterations = slow ? hash.iterations() : ScramKeys.MIN_ITERATIONS;
        byte[] key = hash.hmac(seed, secret);
        return new ScramKeys(iterations, Arrays.copyOf(seed, SALT_BYTES), key, key);
    }
}
