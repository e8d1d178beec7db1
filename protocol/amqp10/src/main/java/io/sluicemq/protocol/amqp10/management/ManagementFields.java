package io.sluicemq.protocol.amqp10.management;

import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.value.FieldValueConverter;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The fields of a request body or query. Accessors throw {@link IllegalArgumentException} for invalid values. */
record ManagementFields(Map<?, ?> values) {

    static ManagementFields ofBody(@Nullable Object body) {
        if (FieldValueConverter.toField(body, 0) instanceof Map<?, ?> map) {
            return new ManagementFields(map);
        }
        throw new IllegalArgumentException("the request body must be a map");
    }

    /** Parses percent-encoded {@code name=value} pairs. */
    static ManagementFields ofPairs(String text, String separator) {
        Map<String, String> values = new HashMap<>();
        for (String pair : text.split(separator, -1)) {
            String[] parts = pair.split("=", 2);
            values.put(parts[0], parts.length == 2 ? decode(parts[1]) : "");
        }
        return new ManagementFields(values);
    }

    /** Decodes a name. A plus sign is literal even in a query, where the Java client does not escape it. */
    static String decode(String segment) {
        return checkLength(URLDecoder.decode(segment.replace("+", "%2B"), StandardCharsets.UTF_8));
    }

    private static String checkLength(String name) {
        if (!FieldValueConverter.fitsShortString(name)) {
            throw new IllegalArgumentException("a name or binding key is longer than 255 bytes");
        }
        return name;
    }

    /** @param fallback null if the field is required */
    private <T> T get(String name, Class<T> type, @Nullable T fallback) {
        Object value = values.get(name) == null ? fallback : values.get(name);
        if (!type.isInstance(value)) {
            throw new IllegalArgumentException("the field '" + name + "' must be a " + type.getSimpleName());
        }
        return type.cast(value);
    }

    String text(String name, @Nullable String fallback) {
        return checkLength(get(name, String.class, fallback));
    }

    boolean flag(String name, boolean fallback) {
        return get(name, Boolean.class, fallback);
    }

    Map<String, @Nullable Object> arguments() {
        Map<?, ?> given = get("arguments", Map.class, Map.of());
        Map<String, @Nullable Object> arguments = new LinkedHashMap<>();
        given.forEach((name, value) -> arguments.put(name.toString(), value));
        return arguments;
    }

    /** Reads a binding from the fields with the given names. */
    BindingSpec binding(String source, String queue, String exchange, String key) {
        boolean toExchange = text(queue, "").isEmpty();
        return new BindingSpec(
                text(source, null), text(toExchange ? exchange : queue, null), toExchange, text(key, ""), arguments());
    }
}
