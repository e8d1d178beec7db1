package io.sluicemq.management.http;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import tools.jackson.databind.JsonNode;

/**
 * An HTTP response. The body is not copied and must not be modified.
 *
 * @param contentType null if there is no body
 * @param headers added to the default headers, replacing any with the same name
 */
public record Answer(int status, String contentType, byte[] body, Map<String, String> headers) {

    private static final byte[] NOTHING = {};

    public static final String JSON = "application/json";

    public static Answer of(JsonNode json) {
        return of(200, json);
    }

    public static Answer of(int status, JsonNode json) {
        return new Answer(status, JSON, Json.bytes(json), Map.of());
    }

    public static Answer of(String contentType, byte[] body) {
        return new Answer(200, contentType, body, Map.of());
    }

    /** Returns a 200 response with UTF-8 text. */
    public static Answer of(String contentType, String text) {
        return of(contentType, text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns a response without a body. */
    public static Answer of(int status) {
        return new Answer(status, null, NOTHING, Map.of());
    }

    /** Returns the standard error body, {@code {"error": …, "reason": …}}. */
    public static Answer error(int status, String error, String reason) {
        return of(status, Json.object().put("error", error).put("reason", reason));
    }

    public Answer with(String name, String value) {
        Map<String, String> more = new LinkedHashMap<>(headers);
        more.put(name, value);
        return new Answer(status, contentType, body, Map.copyOf(more));
    }
}
