package io.sluicemq.base.option;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The validated values of one {@link ConfigSection} and their source locations. Filled by one thread, then read-only. */
public final class ConfigValues {

    private final ConfigSection section;
    private final ConfigLocation location;
    private final Map<ConfigEntry, Object> values = new IdentityHashMap<>();
    private final Map<ConfigEntry, ConfigLocation> locations = new IdentityHashMap<>();

    public ConfigValues(ConfigSection section, ConfigLocation location) {
        this.section = section;
        this.location = location;
    }

    public ConfigSection section() {
        return section;
    }

    public ConfigLocation location() {
        return location;
    }

    /** Returns an entry's location, or the section's location if the entry is not set. */
    public ConfigLocation location(ConfigEntry entry) {
        return locations.getOrDefault(entry, location);
    }

    public boolean has(ConfigEntry entry) {
        return values.containsKey(entry);
    }

    /** Validates and sets a value, replacing any previous one. */
    public <T> ConfigValues set(Option<T> option, T value, ConfigLocation source) throws InvalidOptionValueException {
        put(option, option.check(value), source);
        return this;
    }

    /** The value that was set, or the option's default. */
    public <T> T get(Option<T> option) {
        return find(option)
                .orElseThrow(() -> new IllegalStateException(option.key() + " has neither value nor default"));
    }

    /** Like {@link #get}, for an option that may have neither a value nor a default. */
    @SuppressWarnings("unchecked") // only set() stores option values, and it enforces their type
    public <T> Optional<T> find(Option<T> option) {
        requireDeclared(option);
        Object value = values.get(option);
        return Optional.ofNullable(value != null ? (T) value : option.defaultValue());
    }

    /** Returns the values of a nested section, which are empty if the section is absent. */
    public ConfigValues section(ConfigSection inner) {
        requireDeclared(inner);
        Object value = values.get(inner);
        return value != null ? (ConfigValues) value : new ConfigValues(inner, location);
    }

    public ConfigValues getOrCreate(ConfigSection inner, ConfigLocation source) {
        if (!has(inner)) {
            put(inner, new ConfigValues(inner, source), source);
        }
        return section(inner);
    }

    /** Returns the named sections in source order. */
    @SuppressWarnings("unchecked") // only getOrCreate() stores values for this entry type
    public Map<String, ConfigValues> sections(ConfigSectionMap inner) {
        requireDeclared(inner);
        return (Map<String, ConfigValues>) values.getOrDefault(inner, Map.of());
    }

    public ConfigValues getOrCreate(ConfigSectionMap inner, String name, ConfigLocation source) {
        if (!has(inner)) {
            put(inner, new LinkedHashMap<String, ConfigValues>(), source);
        }
        Map<String, ConfigValues> named = sections(inner);
        return named.computeIfAbsent(name, key -> new ConfigValues(inner.item(), source));
    }

    /** Returns the sections of a list in source order. */
    @SuppressWarnings("unchecked") // only add() stores values for this entry type
    public List<ConfigValues> list(ConfigSectionList inner) {
        requireDeclared(inner);
        return (List<ConfigValues>) values.getOrDefault(inner, List.of());
    }

    /** Marks a list as set. An empty list can differ from an absent one: no permissions is not full access. */
    public List<ConfigValues> getOrCreate(ConfigSectionList inner, ConfigLocation source) {
        if (!has(inner)) {
            put(inner, new ArrayList<ConfigValues>(), source);
        }
        return list(inner);
    }

    public ConfigValues add(ConfigSectionList inner, ConfigLocation source) {
        ConfigValues added = new ConfigValues(inner.item(), source);
        getOrCreate(inner, source).add(added);
        return added;
    }

    public void remove(ConfigEntry entry) {
        requireDeclared(entry);
        values.remove(entry);
        locations.remove(entry);
    }

    private void put(ConfigEntry entry, Object value, ConfigLocation source) {
        requireDeclared(entry);
        values.put(entry, value);
        locations.put(entry, source);
    }

    private void requireDeclared(ConfigEntry entry) {
        if (section.entries().stream().noneMatch(own -> own == entry)) {
            throw new IllegalArgumentException("config section " + section.key() + " has no " + entry.key());
        }
    }
}
