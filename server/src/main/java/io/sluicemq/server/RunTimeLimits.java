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
final class RunTimeLimits {

    interface Reading {
        AddressSettings.Rule read(String match, Map<String, String> limits);
    }

    private final Reading reading;
    /** By pattern, then by configuration key. */
    private final Map<String, Map<String, String>> limits = new LinkedHashMap<>();
    /** Whether the embedding application has replaced the configured settings. */
    private boolean replaced;

    RunTimeLimits(Reading reading) {
        this.reading = reading;
    }

    synchronized void set(String match, Map<String, String> more) {
        limits.computeIfAbsent(match, key -> new LinkedHashMap<>()).putAll(more);
    }

    synchronized void replaced() {
        limits.clear();
        replaced = true;
    }

    synchronized Map<String, Map<String, String>> all() {
        Map<String, Map<String, String>> all = new LinkedHashMap<>();
        limits.forEach((match, ofMatch) -> all.put(match, new LinkedHashMap<>(ofMatch)));
        return all;
    }

    /** Clears all overrides and describes those reverted by the change from {@code before} to {@code next}. */
    synchronized List<String> undoneBy(AddressSettings before, AddressSettings next) {
        List<String> undone = new ArrayList<>();
        if (replaced && !before.rules().equals(next.rules())) {
            undone.add("address-settings (reverted: settings of the embedding application)");
        }
        limits.forEach((match, ofMatch) -> {
            String lost = ofMatch.entrySet().stream()
                    .filter(limit -> !holds(match, limit, next))
                    .map(limit -> limit.getKey() + "=" + limit.getValue())
                    .collect(Collectors.joining(", "));
            if (!lost.isEmpty()) {
                undone.add("address-settings of " + match + " (reverted: " + lost + ", set at run time)");
            }
        });
        limits.clear();
        replaced = false;
        return undone;
    }

    /** Whether the configuration has the same value as the override. */
    private boolean holds(String match, Map.Entry<String, String> limit, AddressSettings next) {
        AddressSettings.Rule said = reading.read(match, Map.of(limit.getKey(), limit.getValue()));
        return next.rules().stream().anyMatch(rule -> rule.match().equals(match) && said.over(rule).equals(rule));
    }
}
