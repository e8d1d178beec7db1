package io.sluicemq.security;

import io.sluicemq.base.CryptoFunctions;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A plaintext password from the configuration, kept as a salted digest so that it does not appear in heap dumps. A fast
 * hash is sufficient, because an attacker who can read the digest can also read the configuration. Immutable.
 *
 * <p>PLAIN compares the raw UTF-8 bytes; only SCRAM applies SASLprep (RFC 4013).
 */
final class ConfiguredPassword {

    private static final int SALT_BYTES = 16;
    /** Derives SCRAM salts from user names, so that they are stable across reloads. */
    private static final DecoyScramKeyGenerator SALTS = new DecoyScramKeyGenerator(null, false);

    private static final String GUEST = "guest";

    /** The keys of the default account, whose password is public. Deriving them takes a fifth of the startup time. */
    private static final Map<ScramHash, String> GUEST_KEYS = Map.of(
            ScramHash.SHA_512, "4096:WZuP2hGxeePofV3OMf8jSg=="
                    + ":P5vf3QCMsyF3kcrS0pcN4YaZ6SCMUCpS39HLakHc21wzUs5qyps3Zx/s7cegGffvVjp2RcZljDDGGT6ttj/RRw=="
                    + ":Uztwm7QVcb0+jk1IXlqOh7jWGBWM2i4eCkcwQL3LsA+vfPFdHG20GzVwsCxk1lXloTBejTqX7vEclpf3MINgyw==",
            ScramHash.SHA_256, "4096:N5JhHmXaX5y42D+VYMllNA=="
                    + ":K9zIt0AHALdbRy2fV17tzBMLOFB4ho4PykIYTqPw83M=:xf7MJjCSeHY2TiYrTi0mieu39Otpy6Nh2NnpK0mkKwk=");

    private final byte[] salt = CryptoFunctions.randomBytes(SALT_BYTES);
    private final byte[] digest;
    /** Empty if SASLprep rejects the name or the password. */
    private final Map<ScramHash, ScramKeys> scramKeys = new EnumMap<>(ScramHash.class);

    /** Derives SCRAM keys, which is too slow for an event loop. The name is null if SASLprep rejects it. */
    ConfiguredPassword(@Nullable String preparedName, String text) {
        digest = CryptoFunctions.sha256(salt, text.getBytes(StandardCharsets.UTF_8));
        String prepared = SaslPrep.prepare(text);
        if (GUEST.equals(preparedName) && GUEST.equals(prepared)) {
            GUEST_KEYS.forEach((hash, keys) -> scramKeys.put(hash, ScramKeys.parse(hash, keys)));
        } else if (preparedName != null && prepared != null) {
            for (ScramHash hash : ScramHash.values()) {
                scramKeys.put(hash, ScramKeys.of(
                        hash, prepared, ScramKeys.MIN_ITERATIONS, SALTS.keys(hash, preparedName).salt()));
            }
        }
    }

    static ConfiguredPassword random() {
        byte[] text = DecoyScramKeyGenerator.newSecret();
        return new ConfiguredPassword(null, new String(text, StandardCharsets.ISO_8859_1));
    }

    /** Returns the SCRAM keys, or null if SASLprep rejected the name or the password. */
    @Nullable
    ScramKeys keys(ScramHash hash) {
        return scramKeys.get(hash);
    }

    /** Returns a generator whose salts are indistinguishable from those of configured users. */
    static DecoyScramKeyGenerator decoys() {
        return SALTS;
    }

    /** Compares a password in time that depends only on its length. */
    boolean matches(byte[] bytes, int from, int length) {
        return MessageDigest.isEqual(digest,
                CryptoFunctions.sha256(salt, Arrays.copyOfRange(bytes, from, from + length)));
    }

    @Override
    public String toString() {
        return "a password";
    }
}
