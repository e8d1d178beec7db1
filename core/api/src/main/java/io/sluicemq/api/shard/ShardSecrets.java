package io.sluicemq.api.shard;

import java.util.Set;

/**
 * The values of {@code shards.secret} that are in use. They differ while an operator reloads the shards in turn with a
 * new one: two connected shards keep their common value until both have the next. Thread-safe.
 */
public interface ShardSecrets {

    /** Returns the secret to prove to a shard. */
    String secretFor(String shard);

    /** Returns the configured secret, and each earlier one that a connected shard still uses. */
    Set<String> acceptedSecrets();
}
