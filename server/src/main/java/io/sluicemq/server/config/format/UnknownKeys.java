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

    private static final Set<String> REMOVED =
            Set.of("users.max-suspended-links", "groups.max-suspended-links", "address-settings.home-shard");

    private UnknownKeys() {}

    /** @param prefix the path of the section, such as {@code users[0]}; empty at the top level */
    public static ConfigProblem problem(ConfigLocation location, String prefix, String key, ConfigSection section) {
        String path = prefix + "." + key;
        String name = prefix.replaceAll("\\[[^]]*]", "") + "." + key;
        if (RENAMED.containsKey(name)) {
            return ConfigProblem.of(location, path, path + " was renamed: use " + RENAMED.get(name));
        }
        return REMOVED.contains(name)
                ? ConfigProblem.of(location, path, path + " was removed: delete the key")
                : ConfigProblem.unknownKey(location, prefix, key, section.keys());
    }
}
