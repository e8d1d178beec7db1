package io.sluicemq.server.config.format;

import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigSection;
import java.util.Map;
import java.util.Set;

/** Reports unknown keys. For a key of an earlier version, the error states the edit that an upgrade requires. */
public final class UnknownKeys {

    private static final Map<String, String> RENAMED = Map.of(
            "amqp10.auto-create-queues", "the top-level key 'auto-create-queues'",
            "amqp10.producer-window-size", "'limits.producer-window-size'",
            "shards.owner", "'shards.catalog'");

    /** A former key of the entries of a top-level list. */
    public record RemovedKey(String list, String key) {}

    /** Stored settings lose these keys when they are read, because an operator cannot edit a replicated copy. */
    public static final Set<RemovedKey> REMOVED = Set.of(
            new RemovedKey("users", "max-suspended-links"),
            new RemovedKey("groups", "max-suspended-links"),
            new RemovedKey("address-settings", "home-shard"));

    private UnknownKeys() {}

    /** @param prefix the path of the section, such as {@code users[0]}; empty at the top level */
    public static ConfigProblem problem(ConfigLocation location, String prefix, String key, ConfigSection section) {
        String path = prefix + "." + key;
        if (RENAMED.containsKey(path)) {
            return ConfigProblem.of(location, path, path + " was renamed: use " + RENAMED.get(path));
        }
        return REMOVED.contains(new RemovedKey(prefix.replaceFirst("\\[.*]$", ""), key))
                ? ConfigProblem.of(location, path, path + " was removed: delete the key")
                : ConfigProblem.unknownKey(location, prefix, key, section.keys());
    }
}
