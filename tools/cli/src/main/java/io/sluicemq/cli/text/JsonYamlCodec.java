package io.sluicemq.cli.text;

import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** Reads JSON and writes JSON or YAML. Text output escapes control characters, which is lossless in both formats. */
public final class JsonYamlCodec {

    private static final JsonMapper COMPACT = JsonMapper.builder().build();
    private static final JsonMapper INDENTED =
            JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();

    /** Strings that need no quotes in YAML. */
    private static final Pattern PLAIN = Pattern.compile("[A-Za-z_/][A-Za-z0-9_./@-]*");

    /** Words that YAML 1.1 or 1.2 does not parse as strings. */
    private static final Set<String> RESERVED_WORDS =
            Set.of("true", "false", "null", "yes", "no", "on", "off", "y", "n", "_");

    private JsonYamlCodec() {}

    public static ObjectNode object() {
        return COMPACT.createObjectNode();
    }

    public static ArrayNode array() {
        return COMPACT.createArrayNode();
    }

    public static JsonNode text(String text) {
        return COMPACT.getNodeFactory().stringNode(text);
    }

    /** @throws tools.jackson.core.JacksonException if the input is not valid JSON */
    public static JsonNode read(byte[] json) {
        return COMPACT.readTree(json);
    }

    /** @throws tools.jackson.core.JacksonException if the input is not valid JSON */
    public static JsonNode read(String json) {
        return COMPACT.readTree(json);
    }

    /** Returns compact JSON for a request body. */
    public static byte[] bytes(JsonNode json) {
        return COMPACT.writeValueAsBytes(json);
    }

    /** Returns single-line JSON. */
    public static String line(JsonNode json) {
        return TerminalEscaper.escapeMultiline(COMPACT.writeValueAsString(json));
    }

    /** Returns indented JSON. */
    public static String json(JsonNode json) {
        return TerminalEscaper.escapeMultiline(INDENTED.writeValueAsString(json));
    }

    /** Returns YAML without a trailing newline. */
    public static String yaml(JsonNode json) {
        StringBuilder yaml = new StringBuilder();
        if (json.isContainer() && !json.isEmpty()) {
            block(json, 0, yaml);
        } else {
            yaml.append(scalar(json)).append('\n');
        }
        return TerminalEscaper.escapeMultiline(yaml.substring(0, yaml.length() - 1));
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
        return json.isString() ? quoted(json.asString()) : COMPACT.writeValueAsString(json);
    }

    /** Quotes ambiguous strings with JSON syntax, which is valid YAML. */
    private static String quoted(String text) {
        return PLAIN.matcher(text).matches() && !RESERVED_WORDS.contains(text.toLowerCase(Locale.ROOT))
                ? text
                : COMPACT.writeValueAsString(text);
    }
}
