package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.InvalidOptionValueException;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Converts explicitly set configuration values to JSON, in which every scalar is a string, and back. */
final class ConfigJsonCodec {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    private ConfigJsonCodec() {}

    static ObjectNode encode(ConfigValues values, List<? extends ConfigEntry> entries) {
        ObjectNode json = NODES.objectNode();
        entries.stream().filter(values::has).forEach(entry -> json.set(entry.key(), switch (entry) {
            case Option<?> option -> encodeValue(option.type(), values.get(option));
            case ConfigSection section -> encode(values.section(section), section.entries());
            case ConfigSectionList list -> NODES.arrayNode()
                    .addAll(values.list(list).stream().map(item -> encode(item, list.item().entries())).toList());
            default -> throw new IllegalArgumentException(entry.key() + " cannot be replicated");
        }));
        return json;
    }

    @SuppressWarnings("unchecked") // the value is that of an option of this type
    private static <T> JsonNode encodeValue(OptionType<T> type, Object value) {
        return value instanceof List<?> list
                ? NODES.arrayNode().addAll(list.stream().map(each -> encodeValue(type.element(), each)).toList())
                : NODES.stringNode(type.format((T) value));
    }

    /** Adds the values to {@code target}; throws {@link IllegalArgumentException} if this version cannot read one. */
    static ConfigValues decode(JsonNode json, ConfigValues target) {
        json.forEachEntry((key, value) -> {
            switch (target.section().find(key).orElse(null)) {
                case Option<?> option -> decodeOption(option, value, target);
                case ConfigSection section -> decode(value, target.getOrCreate(section, target.location()));
                case ConfigSectionList list -> {
                    target.getOrCreate(list, target.location());
                    value.forEach(item -> decode(item, target.add(list, target.location())));
                }
                case null, default -> throw new IllegalArgumentException(
                        target.location() + ": this version does not support the key '" + key + "'");
            }
        });
        return target;
    }

    private static <T> void decodeOption(Option<T> option, JsonNode json, ConfigValues target) {
        try {
            List<Object> elements = new ArrayList<>();
            for (JsonNode each : json) {
                elements.add(option.type().element().parse(each.asString()));
            }
            T value = json.isArray() ? option.type().ofElements(elements) : option.parse(json.asString());
            target.set(option, value, target.location());
        } catch (InvalidOptionValueException e) {
            throw new IllegalArgumentException(target.location() + ": " + option.key() + ": expected " + e.expected(),
                    e);
        }
    }
}
