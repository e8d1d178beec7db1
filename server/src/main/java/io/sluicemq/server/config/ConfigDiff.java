package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigSectionMap;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;

/** Compares two configurations. */
public final class ConfigDiff {

    private ConfigDiff() {}

    /**
     * Returns the keys whose effective values differ, such as {@code limits.heartbeat}, in declaration order. A list or
     * a map of named sections is reported as one key.
     */
    public static List<String> keys(ConfigValues one, ConfigValues two) {
        List<String> keys = new ArrayList<>();
        collect("", one, two, keys);
        return keys;
    }

    private static void collect(String prefix, ConfigValues one, ConfigValues two, List<String> keys) {
        for (ConfigEntry entry : one.section().entries()) {
            String key = prefix + entry.key();
            if (entry instanceof ConfigSection section) {
                collect(key + ".", one.section(section), two.section(section), keys);
            } else if (differs(entry, one, two)) {
                keys.add(key);
            }
        }
    }

    private static boolean differs(ConfigEntry entry, ConfigValues one, ConfigValues two) {
        return switch (entry) {
            case Option<?> option -> !one.find(option).equals(two.find(option));
            case ConfigSection section -> differ(one.section(section), two.section(section));
            case ConfigSectionMap named -> {
                Map<String, ConfigValues> left = one.sections(named);
                Map<String, ConfigValues> right = two.sections(named);
                yield !left.keySet().equals(right.keySet())
                        || left.keySet().stream().anyMatch(name -> differ(left.get(name), right.get(name)));
            }
            case ConfigSectionList list -> {
                Iterator<ConfigValues> right = two.list(list).iterator();
                yield one.list(list).size() != two.list(list).size()
                        || one.list(list).stream().anyMatch(left -> differ(left, right.next()));
            }
        };
    }

    private static boolean differ(ConfigValues one, ConfigValues two) {
        return one.section().entries().stream().anyMatch(entry -> differs(entry, one, two));
    }
}
