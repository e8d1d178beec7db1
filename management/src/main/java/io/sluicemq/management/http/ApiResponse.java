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
public record ApiResponse(int status, String contentType, byte[] body, Map<String, String> headers) {

    private static final byte[] EMPTY = {};

    public static final String JSON = "application/json";

    public static ApiResponse of(JsonNode json) {
        return of(200, json);
    }

    public static ApiResponse of(int status, JsonNode json) {
        return new ApiResponse(status, JSON, ApiJson.bytes(json), Map.of());
    }

    public static ApiResponse of(String contentType, byte[] body) {
        return new ApiResponse(200, contentType, body, Map.of());
    }

    /** Returns a 200 response with UTF-8 text. */
    public static ApiResponse of(String contentType, String text) {
        return of(contentType, text.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns a response without a body. */
    public static ApiResponse of(int status) {
        return new ApiResponse(status, null, EMPTY, Map.of());
    }

    /** Returns the standard error body, {@code {"error": …, "reason": …}}. */
    public static ApiResponse error(int status, String error, String reason) {
        return of(status, ApiJson.object().put("error", error).put("reason", reason));
    }

    public ApiResponse withHeader(String name, String value) {
        Map<String, String> more = new LinkedHashMap<>(headers);
        more.put(name, value);
        return new ApiResponse(status, contentType, body, Map.copyOf(more));
    }
}
