package io.sluicemq.transport;

import org.jspecify.annotations.Nullable;

/**
 * The passwords and the key alias for the TLS files of one configuration section. Each value is null if it is not set.
 *
 * @param store the password of the key store
 * @param key the password of the private key, which defaults to {@code store}
 * @param alias the entry of a key store that has several keys
 * @param ca the password of the trust store
 */
public record KeyPasswords(@Nullable String store, @Nullable String key, @Nullable String alias, @Nullable String ca) {

    public static final KeyPasswords NONE = new KeyPasswords(null, null, null, null);

    @Override
    public String toString() {
        return "key passwords";
    }
}
