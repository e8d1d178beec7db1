package io.sluicemq.server;

import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.broker.capacity.AddressSettings;
import io.sluicemq.server.config.AddressConfigKeys;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.ConfigKeyPath;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerConfigKeys;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Address settings changed at run time, kept as text so that a reload can report which ones it reverts. Thread-safe.
 * Every entry is in effect and overrides the configuration.
 */
final class RuntimeAddressOverrides {

    /** By pattern, then by configuration key. */
    private final Map<String, Map<String, String>> limits = new LinkedHashMap<>();
    /** Whether the embedding application has replaced the configured settings. */
    private boolean replaced;

    /** Parses the keys of one pattern, and copies them into {@code canonical} with deprecated names replaced. */
    static AddressSettings.Rule parse(String match, Map<String, String> limits, Map<String, String> canonical) {
        ConfigLocation location = ConfigLocation.of("the request");
        List<ConfigProblem> problems = new ArrayList<>();
        ConfigValues settings = new ConfigValues(ServerConfigKeys.ROOT, location);
        ConfigValues section = settings.add(AddressConfigKeys.ADDRESS_SETTINGS, location);
        try {
            section.set(AddressConfigKeys.MATCH, match, location);
        } catch (InvalidOptionValueException e) {
            throw new IllegalArgumentException("'" + match + "': expected " + e.expected(), e);
        }
        limits.forEach((name, value) -> {
            try {
                canonical.put(ConfigKeyPath.of(name, location).set(section, value, problems), value);
            } catch (InvalidOptionValueException e) {
                problems.add(ConfigProblem.of(location, name, "invalid key '" + name + "': expected " + e.expected()));
            }
        });
        return validate(settings, problems).getFirst();
    }

    static List<AddressSettings.Rule> validate(ConfigValues settings, List<ConfigProblem> problems) {
        try {
            return ServerConfig.of(settings, problems).addressSettings().rules();
        } catch (ConfigException e) {
            throw new IllegalArgumentException(StartupException.of(e).getMessage(), e);
        }
    }

    synchronized void set(String match, Map<String, String> values) {
        limits.computeIfAbsent(match, key -> new LinkedHashMap<>()).putAll(values);
    }

    synchronized void onReplaced() {
        limits.clear();
        replaced = true;
    }

    synchronized Map<String, Map<String, String>> all() {
        Map<String, Map<String, String>> all = new LinkedHashMap<>();
        limits.forEach((match, values) -> all.put(match, new LinkedHashMap<>(values)));
        return all;
    }

    /** Clears all overrides and describes those reverted by the change from {@code before} to {@code next}. */
    synchronized List<String> revert(AddressSettings before, AddressSettings next) {
        List<String> reverted = new ArrayList<>();
        if (replaced && !before.rules().equals(next.rules())) {
            reverted.add("address-settings (reverted: settings of the embedding application)");
        }
        limits.forEach((match, values) -> {
            String lost = values.entrySet().stream()
                    .filter(limit -> !isConfigured(match, limit, next))
                    .map(limit -> limit.getKey() + "=" + limit.getValue())
                    .collect(Collectors.joining(", "));
            if (!lost.isEmpty()) {
                reverted.add("address-settings of " + match + " (reverted: " + lost + ", set at run time)");
            }
        });
        limits.clear();
        replaced = false;
        return reverted;
    }

    /** Whether the configuration has the same value as the override. */
    private boolean isConfigured(String match, Map.Entry<String, String> limit, AddressSettings next) {
        AddressSettings.Rule parsed = parse(match, Map.ofEntries(limit), new LinkedHashMap<>());
        return next.rules().stream()
                .anyMatch(rule -> rule.match().equals(match) && parsed.withDefaults(rule).equals(rule));
    }
}
