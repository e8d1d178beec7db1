package io.sluicemq.server;

import io.sluicemq.broker.flow.AddressSettings;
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

    interface RuleParser {
        AddressSettings.Rule parse(String match, Map<String, String> limits);
    }

    private final RuleParser parser;
    /** By pattern, then by configuration key. */
    private final Map<String, Map<String, String>> limits = new LinkedHashMap<>();
    /** Whether the embedding application has replaced the configured settings. */
    private boolean replaced;

    RuntimeAddressOverrides(RuleParser parser) {
        this.parser = parser;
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
        AddressSettings.Rule parsed = parser.parse(match, Map.of(limit.getKey(), limit.getValue()));
        return next.rules().stream()
                .anyMatch(rule -> rule.match().equals(match) && parsed.withDefaults(rule).equals(rule));
    }
}
