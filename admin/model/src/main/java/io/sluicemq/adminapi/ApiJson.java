package io.sluicemq.adminapi;

import io.sluicemq.api.value.Array;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.Symbol;
import io.sluicemq.api.value.UnsignedInteger;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectWriter;
import tools.jackson.databind.SequenceWriter;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** JSON parsing and serialization for the HTTP API. */
public final class ApiJson {

    /** A parsed token uses up to fifty times its encoded size, so the request size alone is not a sufficient limit. */
    private static final int MAX_REQUEST_TOKENS = 20_000;

    private static final JsonMapper MAPPER = limitedTo(StreamReadConstraints.DEFAULT_MAX_TOKEN_COUNT);

    private static final JsonMapper REQUEST_MAPPER = limitedTo(MAX_REQUEST_TOKENS);

    /** Keeps the tree within about a tenth of the heap. */
    private static final JsonMapper DEFINITIONS_MAPPER = limitedTo(Runtime.getRuntime().maxMemory() / 1024);

    private ApiJson() {}

    private static JsonMapper limitedTo(long tokens) {
        return JsonMapper.builder(JsonFactory.builder()
                .streamReadConstraints(
                        StreamReadConstraints.builder().maxNestingDepth(64).maxTokenCount(tokens).build())
                .build())
                .build();
    }

    public static ObjectNode object() {
        return MAPPER.createObjectNode();
    }

    public static ArrayNode array() {
        return MAPPER.createArrayNode();
    }

    public static byte[] bytes(JsonNode json) {
        return MAPPER.writeValueAsBytes(json);
    }

    /** Writes an array, converting one element at a time and omitting nulls. Leaves the stream open. */
    public static <T> void writeArray(OutputStream out, List<T> items, Function<T, @Nullable Object> toJson)
            throws IOException {
        ObjectWriter writer = RecordJson.writer()
                .withoutFeatures(StreamWriteFeature.AUTO_CLOSE_TARGET, StreamWriteFeature.FLUSH_PASSED_TO_STREAM)
                .without(SerializationFeature.FLUSH_AFTER_WRITE_VALUE);
        try {
            SequenceWriter array = writer.writeValuesAsArray(out);
            items.stream().map(toJson).filter(Objects::nonNull).forEach(array::write);
            array.close(); // not after a failure, because the closing bracket would make a partial array valid
        } catch (JacksonException e) {
            // Within a record, Jackson reports a failure of the stream as a DatabindException.
            if (e.getCause() instanceof IOException cause) {
                throw cause;
            }
            throw e;
        }
    }

    /** Like {@link #writeArray}, but wraps the array in the envelope, if there is one, in place of its {@code items}. */
    public static <T> void writeItems(OutputStream out, @Nullable Record envelope, List<T> items,
            Function<T, @Nullable Object> toJson) throws IOException {
        if (envelope == null) {
            writeArray(out, items, toJson);
            return;
        }
        byte[] head = bytes(RecordJson.write(envelope).without("items"));
        out.write(head, 0, head.length - 1); // omits the closing brace
        out.write(",\"items\":".getBytes(StandardCharsets.UTF_8));
        writeArray(out, items, toJson);
        out.write('}');
    }

    /** Parses an object; empty input yields an empty object. */
    public static ObjectNode read(byte[] bytes) {
        return read(MAPPER, bytes);
    }

    /** Parses any JSON value that a broker has written. */
    public static JsonNode readAny(byte[] bytes) {
        return MAPPER.readTree(bytes);
    }

    /** Like {@link #read(byte[])}, for untrusted input. */
    public static ObjectNode readRequest(byte[] bytes) {
        return read(REQUEST_MAPPER, bytes);
    }

    /** Like {@link #readRequest}, for a large document. Callers must hold only one at a time. */
    public static ObjectNode readDefinitions(byte[] bytes) {
        return read(DEFINITIONS_MAPPER, bytes);
    }

    private static ObjectNode read(JsonMapper mapper, byte[] bytes) {
        if (bytes.length == 0) {
            return object();
        }
        try {
            if (mapper.readTree(bytes) instanceof ObjectNode object) {
                return object;
            }
        } catch (JacksonException e) {
            throw ApiException.badRequest("the body is not JSON: " + e.getOriginalMessage());
        }
        throw ApiException.badRequest("the body is not a JSON object");
    }

    /** Converts a header or argument value. Types without a JSON equivalent become strings. */
    public static JsonNode value(@Nullable Object value) {
        return switch (value) {
            case null -> MAPPER.nullNode();
            case JsonNode node -> node;
            case String text -> MAPPER.getNodeFactory().stringNode(text);
            case Boolean bool -> MAPPER.getNodeFactory().booleanNode(bool);
            case Byte _,Short _,Integer _,Long _ -> MAPPER.getNodeFactory().numberNode(((Number) value).longValue());
            case Float _,Double _ -> decimal(((Number) value).doubleValue());
            case byte[] bytes ->
                MAPPER.getNodeFactory().stringNode(Base64.getEncoder().encodeToString(bytes));
            case Binary binary -> value(binary.bytes());
            case Symbol symbol -> value(symbol.name());
            case UnsignedInteger number -> value(number.value());
            case Array array -> value(array.elements());
            case Map<?, ?> map -> map(map);
            case Collection<?> list -> array().addAll(list.stream().map(ApiJson::value).toList());
            default -> MAPPER.getNodeFactory().stringNode(value.toString());
        };
    }

    private static JsonNode decimal(double number) {
        return Double.isFinite(number)
                ? MAPPER.getNodeFactory().numberNode(number)
                : MAPPER.getNodeFactory().stringNode(Double.toString(number));
    }

    public static ObjectNode map(Map<?, ?> map) {
        ObjectNode object = object();
        map.forEach((name, value) -> object.set(String.valueOf(name), value(value)));
        return object;
    }

    /** Converts JSON to a header or argument value. Integers become Integer or Long, other numbers Double. */
    public static @Nullable Object plain(JsonNode node) {
        return switch (node.getNodeType()) {
            case STRING -> node.asString();
            case BOOLEAN -> node.asBoolean();
            case NUMBER -> {
                if (node.isIntegralNumber()) {
                    if (!node.canConvertToLong()) {
                        throw ApiException.badRequest("the number " + node + " is too large");
                    }
                    yield node.canConvertToInt() ? (Object) node.asInt() : (Object) node.asLong();
                }
                yield node.asDouble();
            }
            case ARRAY -> node.valueStream().map(ApiJson::plain).toList();
            case OBJECT -> plainMap(node);
            default -> null;
        };
    }

    /** Converts an object to an argument table, which is empty for null. */
    public static Map<String, @Nullable Object> plainMap(@Nullable JsonNode node) {
        if (node == null) {
            return Map.of();
        }
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        node.forEachEntry((name, value) -> map.put(name, plain(value)));
        return map;
    }

    /** Returns the name of a constant as the API writes it. */
    public static String lowerCase(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
