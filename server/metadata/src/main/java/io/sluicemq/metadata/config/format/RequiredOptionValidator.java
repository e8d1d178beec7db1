package io.sluicemq.metadata.config.format;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigSectionMap;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Reports missing required options. */
public final class RequiredOptionValidator {

    private RequiredOptionValidator() {}

    /** Returns a problem for each required option that a present section lacks, at any depth. */
    public static List<ConfigProblem> missing(ConfigValues settings) {
        List<ConfigProblem> problems = new ArrayList<>();
        check("", settings, problems);
        return problems;
    }

    private static void check(String prefix, ConfigValues settings, List<ConfigProblem> problems) {
        checkOne(prefix, settings, Set.of(), problems);
        for (ConfigEntry entry : settings.section().entries()) {
            String path = prefix.isEmpty() ? entry.key() : prefix + "." + entry.key();
            switch (entry) {
                case Option<?> option -> {}
                case ConfigSection inner -> {
                    if (settings.has(inner)) {
                        check(path, settings.section(inner), problems);
                    }
                }
                case ConfigSectionMap named -> settings.sections(named)
                        .forEach((name, item) -> check(path + "." + name, item, problems));
                case ConfigSectionList list -> {
                    int index = 0;
                    for (ConfigValues item : settings.list(list)) {
                        check(path + "[" + index++ + "]", item, problems);
                    }
                }
            }
        }
    }

    /** Checks one section only. Keys in {@code written} count as present even if their value was invalid. */
    static void checkOne(String prefix, ConfigValues settings, Set<String> written, List<ConfigProblem> problems) {
        for (ConfigEntry entry : settings.section().entries()) {
            if (entry instanceof Option<?> option && option.isRequired() && !settings.has(option)
                    && !written.contains(option.key())) {
                String name = prefix.isEmpty() ? "the file" : prefix;
                String key = prefix.isEmpty() ? option.key() : prefix + "." + option.key();
                problems.add(ConfigProblem.of(
                        settings.location(), key,
                        name + " has no '" + option.key() + "': expected " + option.expected()));
            }
        }
    }
}
