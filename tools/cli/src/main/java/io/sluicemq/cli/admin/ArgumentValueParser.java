package io.sluicemq.cli.admin;

import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.cli.text.JsonYamlCodec;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Parses header and argument values from the command line as JSON, falling back to a string. */
final class ArgumentValueParser {

    private ArgumentValueParser() {}

    static ObjectNode object(@Nullable Map<String, String> values) {
        ObjectNode object = JsonYamlCodec.object();
        if (values != null) {
            values.forEach((name, value) -> object.set(name, of(value)));
        }
        return object;
    }

    static JsonNode of(String text) {
        if (text.matches("-?\\d+(\\.\\d+)?|true|false|[\\[{\"].*")) {
            try {
                return JsonYamlCodec.read(text);
            } catch (JacksonException e) {
                return ApiJson.value(text); // for example 007, or a literal brace
            }
        }
        return ApiJson.value(text);
    }
}
