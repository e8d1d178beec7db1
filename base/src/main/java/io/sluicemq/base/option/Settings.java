package io.sluicemq.base.option;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The validated values of one {@link Section} and their source locations. Filled by one thread, then read-only. */
public final class Settings {

    private final Section section;
    private final Place place;
    private final Map<Entry, Object> values = new IdentityHashMap<>();
    private final Map<Entry, Place> places = new IdentityHashMap<>();

    public Settings(Section section, Place place) {
        this.section = section;
        this.place = place;
    }

    public Section section() {
        return section;
    }

    public Place place() {
        return place;
    }

    /** Returns an entry's location, or the section's location if the entry is not set. */
    public Place place(Entry entry) {
        return places.getOrDefault(entry, place);
    }

    public boolean has(Entry entry) {
        return values.containsKey(entry);
    }

    /** Validates and sets a value, replacing any previous one. */
    public <T> Settings set(Option<T> option, T value, Place where) throws InvalidValue {
        put(option, option.check(value), where);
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
        requireOwn(option);
        Object value = values.get(option);
        return Optional.ofNullable(value != null ? (T) value : option.defaultValue());
    }

    /** Returns the values of a nested section, which are empty if the section is absent. */
    public Settings section(Section inner) {
        requireOwn(inner);
        Object value = values.get(inner);
        return value != null ? (Settings) value : new Settings(inner, place);
    }

    public Settings enter(Section inner, Place where) {
        if (!has(inner)) {
            put(inner, new Settings(inner, where), where);
        }
        return section(inner);
    }

    /** Returns the named sections in source order. */
    @SuppressWarnings("unchecked") // only getOrCreate() stores values for this entry type
    public Map<String, Settings> sections(NamedSections inner) {
        requireOwn(inner);
        return (Map<String, Settings>) values.getOrDefault(inner, Map.of());
    }

    @SuppressWarnings("unchecked") // only getOrCreate() stores values for this entry type
    public Settings enter(NamedSections inner, String name, Place where) {
        if (!has(inner)) {
            put(inner, new LinkedHashMap<String, Settings>(), where);
        }
        Map<String, Settings> named = (Map<String, Settings>) values.get(inner);
        return named.computeIfAbsent(name, key -> new Settings(inner.item(), where));
    }

    /** Returns the sections of a list in source order. */
    @SuppressWarnings("unchecked") // only add() stores values for this entry type
    public List<Settings> list(SectionList inner) {
        requireOwn(inner);
        return (List<Settings>) values.getOrDefault(inner, List.of());
    }

    @SuppressWarnings("unchecked") // only add() stores values for this entry type
    public Settings add(SectionList inner, Place where) {
        if (!has(inner)) {
            put(inner, new ArrayList<Settings>(), where);
        }
        Settings added = new Settings(inner.item(), where);
        ((List<Settings>) values.get(inner)).add(added);
        return added;
    }

    public void remove(Entry entry) {
        requireOwn(entry);
        values.remove(entry);
        places.remove(entry);
    }

    private void put(Entry entry, Object value, Place where) {
        requireOwn(entry);
        values.put(entry, value);
        places.put(entry, where);
    }

    private void requireOwn(Entry entry) {
        if (section.entries().stream().noneMatch(own -> own == entry)) {
            throw new IllegalArgumentException("section " + section.key() + " has no " + entry.key());
        }
    }
}
