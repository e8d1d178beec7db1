package io.sluicemq.server;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigSectionMap;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import java.util.LinkedHashMap;
import java.util.Map;

/** Flattens settings into key-value text, such as {@code limits.heartbeat} and {@code 60s}. */
final class SettingsFlattener {

    private static final String SECRET = "***";

    private SettingsFlattener() {}

    /** Returns all effective values in declaration order, including defaults. Secrets are masked. */
    static Map<String, String> flatten(ConfigValues settings) {
        Map<String, String> all = new LinkedHashMap<>();
        collect("", settings, all);
        return all;
    }

    private static void collect(String prefix, ConfigValues settings, Map<String, String> all) {
        for (ConfigEntry entry : settings.section().entries()) {
            String key = prefix + entry.key();
            switch (entry) {
                case Option<?> option -> option(key, settings, option, all);
                case ConfigSection section -> collect(key + ".", settings.section(section), all);
                case ConfigSectionMap named ->
                    settings.sections(named).forEach((name, inner) -> collect(key + "." + name + ".", inner, all));
                case ConfigSectionList list -> {
                    int number = 0;
                    for (ConfigValues inner : settings.list(list)) {
                        collect(key + "[" + number++ + "].", inner, all);
                    }
                }
            }
        }
    }

    private static <T> void option(String key, ConfigValues settings, Option<T> option, Map<String, String> all) {
        settings.find(option).ifPresent(
                value -> all.put(key, option.isSecret() ? SECRET : option.type().format(value)));
    }
}
