package io.sluicemq.metadata.config.format;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigSectionMap;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Converts a configuration into maps and lists, from which its diff, flattened form and JSON form are derived. */
public final class ConfigTree {

    private static final ConfigTree VALUES = new ConfigTree(true, (_, value) -> value);
    private static final ConfigTree MASKED_TEXT =
            new ConfigTree(true, (option, value) -> option.isSecret() ? "***" : format(option.type(), value));
    private static final ConfigTree EXPLICIT_TEXT = new ConfigTree(false, ConfigTree::textOrList);

    private final boolean includesDefaults;
    private final BiFunction<Option<?>, Object, Object> leaf;

    private ConfigTree(boolean includesDefaults, BiFunction<Option<?>, Object, Object> leaf) {
        this.includesDefaults = includesDefaults;
        this.leaf = leaf;
    }

    private static Object textOrList(Option<?> option, Object value) {
        return option.type().element() instanceof OptionType<?> element
                ? ((List<?>) value).stream().map(each -> format(element, each)).toList()
                : format(option.type(), value);
    }

    @SuppressWarnings("unchecked") // the value is that of an option of this type
    private static <T> String format(OptionType<T> type, Object value) {
        return type.format((T) value);
    }

    private Map<String, Object> section(ConfigValues values) {
        return section(values, values.section().entries());
    }

    private Map<String, Object> section(ConfigValues values, List<? extends ConfigEntry> entries) {
        Map<String, Object> tree = new LinkedHashMap<>();
        entries.stream()
                // An absent list has no default: no "permissions" means full access, and an empty list means none.
                .filter(entry -> values.has(entry) || (includesDefaults && !(entry instanceof ConfigSectionList)))
                .forEach(entry -> tree.compute(entry.key(), (_, _) -> node(values, entry)));
        return tree;
    }

    /** Returns null for an option without a value. */
    private @Nullable Object node(ConfigValues values, ConfigEntry entry) {
        return switch (entry) {
            case Option<?> option -> values.find(option).map(value -> leaf.apply(option, value)).orElse(null);
            case ConfigSection inner -> section(values.section(inner));
            case ConfigSectionList list -> values.list(list).stream().map(this::section).toList();
            case ConfigSectionMap named -> {
                Map<String, Object> items = new LinkedHashMap<>();
                values.sections(named).forEach((name, item) -> items.put(name, section(item)));
                yield items;
            }
        };
    }

    /**
     * Returns the keys whose effective values differ, such as {@code limits.heartbeat}, in declaration order. A list or
     * a map of named sections is reported as one key.
     */
    public static List<String> diff(ConfigValues one, ConfigValues two) {
        List<String> keys = new ArrayList<>();
        for (ConfigEntry entry : one.section().entries()) {
            if (entry instanceof ConfigSection inner) {
                diff(one.section(inner), two.section(inner)).forEach(key -> keys.add(inner.key() + "." + key));
            } else if (!Objects.equals(VALUES.node(one, entry), VALUES.node(two, entry))) {
                keys.add(entry.key());
            }
        }
        return keys;
    }

    /** Returns all effective values in declaration order, such as {@code limits.heartbeat=60s}. Secrets are masked. */
    public static Map<String, String> flatten(ConfigValues values) {
        Map<String, String> all = new LinkedHashMap<>();
        MASKED_TEXT.section(values).forEach((key, node) -> flatten(key, node, all));
        return all;
    }

    private static void flatten(String path, Object node, Map<String, String> all) {
        switch (node) {
            case Map<?, ?> map -> map.forEach((key, child) -> flatten(path + "." + key, child, all));
            case List<?> list -> {
                for (int i = 0; i < list.size(); i++) {
                    flatten(path + "[" + i + "]", list.get(i), all);
                }
            }
            default -> all.put(path, node.toString());
        }
    }

    /** Returns those of the entries that are explicitly set. Every scalar is a string. */
    public static ObjectNode toJson(ConfigValues values, List<? extends ConfigEntry> entries) {
        return JsonMapper.shared().valueToTree(EXPLICIT_TEXT.section(values, entries));
    }

    /** Adds the values to {@code target}; throws {@link IllegalArgumentException} if this version cannot read one. */
    public static ConfigValues fromJson(JsonNode json, ConfigValues target) {
        json.forEachEntry((key, value) -> {
            switch (target.section().find(key).orElse(null)) {
                case Option<?> option -> readOption(option, value, target);
                case ConfigSection section -> fromJson(value, target.getOrCreate(section, target.location()));
                case ConfigSectionList list -> {
                    target.getOrCreate(list, target.location());
                    value.forEach(item -> fromJson(item, target.add(list, target.location())));
                }
                case null, default -> throw new IllegalArgumentException(
                        target.location() + ": this version does not support the key '" + key + "'");
            }
        });
        return target;
    }

    private static <T> void readOption(Option<T> option, JsonNode json, ConfigValues target) {
        try {
            List<Object> elements = new ArrayList<>();
            for (JsonNode each : json) {
                elements.add(Objects.requireNonNull(option.type().element()).parse(each.asString()));
            }
            T value = json.isArray() ? option.type().ofElements(elements) : option.parse(json.asString());
            target.set(option, value, target.location());
        } catch (InvalidOptionValueException e) {
            throw new IllegalArgumentException(target.location() + ": " + option.key() + ": expected " + e.expected(),
                    e);
        }
    }
}
