package io.sluicemq.cli.text;

import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** Reads JSON and writes JSON or YAML. Text output escapes control characters, which is lossless in both formats. */
public final class Structured {

    private static final JsonMapper LINES = JsonMapper.builder().build();
    private static final JsonMapper INDENTED =
            JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();

    /** Strings that need no quotes in YAML. */
    private static final Pattern PLAIN = Pattern.compile("[A-Za-z_/][A-Za-z0-9_./@-]*");

    /** Words that YAML 1.1 or 1.2 does not parse as strings. */
    private static final Set<String> TAKEN =
            Set.of("true", "false", "null", "yes", "no", "on", "off", "y", "n", "_");

    private Structured() {}

    public static ObjectNode object() {
        return LINES.createObjectNode();
    }

    public static ArrayNode array() {
        return LINES.createArrayNode();
    }

    public static JsonNode text(String text) {
        return LINES.getNodeFactory().stringNode(text);
    }

    /** @throws tools.jackson.core.JacksonException if the input is not valid JSON */
    public static JsonNode read(byte[] json) {
        return LINES.readTree(json);
    }

    /** @throws tools.jackson.core.JacksonException if the input is not valid JSON */
    public static JsonNode read(String json) {
        return LINES.readTree(json);
    }

    /** Returns compact JSON for a request body. */
    public static byte[] bytes(JsonNode json) {
        return LINES.writeValueAsBytes(json);
    }

    /** Returns single-line JSON. */
    public static String line(JsonNode json) {
        return Printable.document(LINES.writeValueAsString(json));
    }

    /** Returns indented JSON. */
    public static String json(JsonNode json) {
        return Printable.document(INDENTED.writeValueAsString(json));
    }

    /** Returns YAML without a trailing newline. */
    public static String yaml(JsonNode json) {
        StringBuilder yaml = new StringBuilder();
        if (json.isContainer() && !json.isEmpty()) {
            block(json, 0, yaml);
        } else {
            yaml.append(scalar(json)).append('\n');
        }
        return Printable.document(yaml.substring(0, yaml.length() - 1));
    }

    private static void block(JsonNode json, int depth, StringBuilder yaml) {
        String indent = "  ".repeat(depth);
        boolean first = true;
        if (json instanceof ObjectNode object) {
            for (Map.Entry<String, JsonNode> each : object.properties()) {
                yaml.append(first ? "" : indent);
                first = false;
                yaml.append(quoted(each.getKey())).append(':');
                value(each.getValue(), depth + 1, yaml);
            }
        } else {
            for (JsonNode each : json) {
                yaml.append(first ? "" : indent).append('-');
                first = false;
                if (each.isContainer() && !each.isEmpty()) {
                    yaml.append(' ');
                    block(each, depth + 1, yaml); // starts on the hyphen's line
                } else {
                    yaml.append(' ').append(scalar(each)).append('\n');
                }
            }
        }
    }

    private static void value(JsonNode json, int depth, StringBuilder yaml) {
        if (json.isContainer() && !json.isEmpty()) {
            yaml.append('\n').append("  ".repeat(depth));
            block(json, depth, yaml);
        } else {
            yaml.append(' ').append(scalar(json)).append('\n');
        }
    }

    private static String scalar(JsonNode json) {
        return json.isString() ? quoted(json.asString()) : LINES.writeValueAsString(json);
    }

    /** Quotes ambiguous strings with JSON syntax, which is valid YAML. */
    private static String quoted(String text) {
        return PLAIN.matcher(text).matches() && !TAKEN.contains(text.toLowerCase(java.util.Locale.ROOT))
                ? text
                : LINES.writeValueAsString(text);
    }
}
