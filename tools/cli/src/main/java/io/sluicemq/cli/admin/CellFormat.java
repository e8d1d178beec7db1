package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.UnitFormat;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.function.Function;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/** Formats JSON fields as table cells. A missing value is shown as a hyphen. */
final class CellFormat {

    private static final String EMPTY = "-";
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss").withZone(ZoneId.systemDefault());

    private CellFormat() {}

    /** Resolves a dot-separated field path. */
    static JsonNode at(JsonNode json, String path) {
        JsonNode at = json;
        for (String name : path.split("\\.")) {
            at = at.path(name);
        }
        return at;
    }

    static Function<JsonNode, String> text(String path) {
        return json -> text(at(json, path));
    }

    static String text(JsonNode value) {
        if (value.isMissingNode() || value.isNull() || value.isContainer() && value.isEmpty()) {
            return EMPTY;
        }
        if (value.isArray()) {
            return value.valueStream().map(CellFormat::text).collect(Collectors.joining(","));
        }
        if (value.isObject()) {
            return value.propertyStream()
                    .map(each -> each.getKey() + "=" + nested(each.getValue()))
                    .collect(Collectors.joining(","));
        }
        String text = value.asString();
        return text.isEmpty() ? EMPTY : text;
    }

    private static String nested(JsonNode value) {
        return value.isContainer() ? JsonYamlCodec.line(value) : value.asString();
    }

    static Function<JsonNode, String> bytes(String path) {
        return json -> isNumber(json, path) ? UnitFormat.bytes(at(json, path).asLong()) : EMPTY;
    }

    static Function<JsonNode, String> millis(String path) {
        return json -> isNumber(json, path) ? UnitFormat.millis(at(json, path).asLong()) : EMPTY;
    }

    static Function<JsonNode, String> rate(String path) {
        return json -> isNumber(json, path) ? UnitFormat.rate(at(json, path).asDouble()) : EMPTY;
    }

    static Function<JsonNode, String> time(String path) {
        return json -> isNumber(json, path) ? TIME.format(Instant.ofEpochMilli(at(json, path).asLong())) : EMPTY;
    }

    static Function<JsonNode, String> flag(String path) {
        return json -> at(json, path).asBoolean(false) ? "yes" : "no";
    }

    private static boolean isNumber(JsonNode json, String path) {
        return at(json, path).isNumber();
    }
}
