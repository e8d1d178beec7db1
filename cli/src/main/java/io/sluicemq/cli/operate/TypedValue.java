package io.sluicemq.cli.operate;

import io.sluicemq.cli.text.Structured;
import java.util.Map;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Parses header and argument values from the command line as JSON, falling back to a string. */
final class TypedValue {

    private TypedValue() {}

    static ObjectNode object(Map<String, String> values) {
        ObjectNode object = Structured.object();
        if (values != null) {
            values.forEach((name, value) -> object.set(name, of(value)));
        }
        return object;
    }

    private static JsonNode of(String text) {
        if (text.matches("-?\\d+(\\.\\d+)?|true|false|[\\[{\"].*")) {
            try {
                return Structured.read(text);
            } catch (JacksonException e) {
                return Structured.text(text); // for example 007, or a literal brace
            }
        }
        return Structured.text(text);
    }
}
