package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.DecodedMessage;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.FieldValueConverter;
import io.sluicemq.base.Utf8Decoder;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.CommonJsonFields;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** Converts messages of any protocol to and from the JSON format of RabbitMQ's HTTP API. */
final class MessageJsonCodec {

    private MessageJsonCodec() {}

    // ---- encoding

    /** Returns how much of a stored body {@link #json} needs in order to show {@code maxBytes}. */
    static int bytesToLoad(int maxBytes) {
        return maxBytes + BodyStore.THRESHOLD_BYTES;
    }

    /** @param base64 whether to show text as base64, and a map or list as it is stored */
    static ObjectNode json(MessageView view, boolean base64, int maxBytes) {
        Message message = view.message();
        DecodedMessage decoded = message.format().decode(message, view.bodyBytes(), maxBytes);
        long published = message.publishedMillis();
        ObjectNode json = ApiJson.object();
        if (!view.id().isEmpty()) {
            json.put("id", view.id()).put("state", view.state().label());
        }
        json.put("redelivered", view.redelivered())
                .put("exchange", message.exchange())
                .put("routing_key", message.routingKey())
                .put("message_count", view.remaining())
                .put("delivery_count", view.deliveryCount())
                .put("format", message.format().name())
                .put("published", published > 0 ? (Long) published : null)
                .put("age_ms", published > 0 ? (Long) Math.max(0, System.currentTimeMillis() - published) : null)
                .put("deliver_at", message.notBeforeMillis() > 0 ? (Long) message.notBeforeMillis() : null)
                .set("jms_message_id", ApiJson.value(message.format().selectorValue(message, "JMSMessageID")));
        if (!message.deaths().isEmpty()) {
            json.set("dead_letter", deaths(message).get(0));
        }
        json.set("properties", properties(message, decoded.portable()));
        putPayload(json, view, decoded, base64, maxBytes);
        return json.removeNulls(); // rabbitmqadmin cannot print a null
    }

    private static void putPayload(
            ObjectNode json, MessageView view, DecodedMessage decoded, boolean base64, int maxBytes) {
        Body body = decoded.portable().body();
        Object values = base64 ? null : switch (body) {
            case Body.Fields map -> map.fields();
            case Body.Elements list -> list.elements();
            default -> null;
        };
        Body.Data data = values != null ? new Body.Data(ApiJson.bytes(ApiJson.value(values))) : content(view, body);
        byte[] shown = Arrays.copyOfRange(data.bytes(), data.from(), data.from() + Math.min(data.length(), maxBytes));
        boolean truncated = decoded.wholeBody() != null || shown.length < data.length();
        String text = base64 || decoded.type().equals("object") ? null : text(shown, truncated);
        boolean isJson = values == null && text != null
                && decoded.portable().text(Property.CONTENT_TYPE) instanceof String type && type.contains("json");
        json.put("body_type", isJson ? "json" : decoded.type())
                .put("payload_bytes", values != null || decoded.wholeBody() != null ? view.bodyBytes() : data.length())
                .put("payload_truncated", truncated)
                .put("payload", text != null ? text : Base64.getEncoder().encodeToString(shown))
                .put("payload_encoding", text != null ? "string" : "base64");
    }

    /** Returns the decoded text or bytes, or any other body as it is stored. */
    static Body.Data content(MessageView view, Body body) {
        return body instanceof Body.Data data
                ? data
                : new Body.Data(body instanceof Body.Empty ? new byte[0] : view.message().body());
    }

    /** Returns null if the bytes are not valid UTF-8. */
    private static @Nullable String text(byte[] bytes, boolean truncated) {
        // Truncation may have split the last character, which has at most four bytes.
        for (int trim = 0; trim < (truncated ? Math.min(4, bytes.length + 1) : 1); trim++) {
            if (Utf8Decoder.decode(bytes, 0, bytes.length - trim) instanceof String text) {
                return text;
            }
        }
        return null;
    }

    private static ObjectNode properties(Message stored, PortableMessage message) {
        ObjectNode json = ApiJson.object().put("delivery_mode", stored.durable() ? 2 : 1);
        if (message.priority() != null) {
            json.put("priority", message.priority());
        }
        message.properties().forEach((property, value) -> {
            switch (property) {
                case USER_ID -> json.put("user_id", value instanceof Binary binary
                        ? new String(binary.bytes(), StandardCharsets.UTF_8)
                        : value.toString());
                case SUBJECT -> json.set("type", ApiJson.value(value));
                case EXPIRY_TIME -> json.set("absolute_expiry_time", ApiJson.value(value));
                case CREATION_TIME -> json.put("timestamp", value instanceof Instant time ? time.getEpochSecond() : 0);
                default -> json.set(CommonJsonFields.lowerCase(property), ApiJson.value(value));
            }
        });
        Object appId = message.annotations().get(PortableMessage.APP_ID);
        if (appId != null) {
            json.set("app_id", ApiJson.value(appId));
        }
        ObjectNode headers = ApiJson.map(message.headers());
        if (!stored.deaths().isEmpty()) {
            headers.set("x-death", deaths(stored));
        }
        json.set("headers", headers);
        return json;
    }

    private static ArrayNode deaths(Message message) {
        ArrayNode all = ApiJson.array();
        for (DeadLetterEvent death : message.deaths()) {
            ObjectNode json = all.addObject()
                    .put("queue", death.queue())
                    .put("reason", death.reason().label())
                    .put("count", death.count())
                    .put("exchange", death.exchange())
                    .put("time", death.firstTimeMillis() / 1000)
                    .set("routing-keys", ApiJson.value(death.routingKeys()));
            if (death.description() != null) {
                json.put("description", death.description());
            }
        }
        return all;
    }

    // ---- decoding

    /** Parses the body of a publish request. */
    static AdminPublishRequest publication(ApiRequest call, String exchange) {
        JsonNode given = call.json().path("properties");
        if (!given.isMissingNode() && !given.isObject() && !(given.isArray() && given.isEmpty())) {
            throw ApiException.badRequest("properties is " + given + ": expected an object");
        }
        Map<Property, Object> properties = new EnumMap<>(Property.class);
        boolean durable = false;
        Integer priority = null;
        Long ttlMillis = null;
        String appId = null;
        Map<String, @Nullable Object> headers = Map.of();
        for (String name : given.propertyNames()) {
            JsonNode value = given.get(name);
            switch (name) {
                case "delivery_mode" -> durable = ApiRequest.number(name, value, 1, 2) == 2;
                case "priority" -> priority = (int) ApiRequest.number(name, value, 0, 255);
                case "expiration" -> ttlMillis = ApiRequest.number(name, value, 0, 0xFFFF_FFFFL);
                case "timestamp" ->
                    properties.put(
                            Property.CREATION_TIME,
                            Instant.ofEpochSecond(ApiRequest.number(name, value, 0, 253_402_300_799L)));
                case "content_type" -> properties.put(Property.CONTENT_TYPE, text(name, value));
                case "content_encoding" -> properties.put(Property.CONTENT_ENCODING, text(name, value));
                case "correlation_id" -> properties.put(Property.CORRELATION_ID, text(name, value));
                case "reply_to" -> properties.put(Property.REPLY_TO, text(name, value));
                case "message_id" -> properties.put(Property.MESSAGE_ID, text(name, value));
                case "type" -> properties.put(Property.SUBJECT, text(name, value));
                case "app_id" -> appId = text(name, value);
                case "user_id" -> {
                    if (!call.login().user().maySendAs(text(name, value))) {
                        throw ApiException.badRequest("user_id is '" + text(name, value) + "', but the user is '"
                                + call.login().user().name() + "'");
                    }
                    properties.put(
                            Property.USER_ID, new Binary(value.asString().getBytes(StandardCharsets.UTF_8)));
                }
                case "headers" -> {
                    if (!value.isObject()) {
                        throw ApiException.badRequest("headers is " + value + ": expected an object");
                    }
                    headers = ApiJson.plainMap(value);
                }
                default -> throw ApiException.badRequest("unknown message property " + name);
            }
        }
        return new AdminPublishRequest(
                exchange, call.routingKey(), durable, priority, ttlMillis, appId, properties, headers, payload(call));
    }

    private static String text(String name, JsonNode value) {
        if (!value.isString() || !FieldValueConverter.fitsShortString(value.asString())) {
            throw ApiException.badRequest(name + " is " + value + ": expected a string of at most 255 bytes");
        }
        return value.asString();
    }

    private static byte[] payload(ApiRequest call) {
        String payload = call.text("payload");
        return switch (call.text("payload_encoding", "string")) {
            case "string" -> payload.getBytes(StandardCharsets.UTF_8);
            case "base64" -> call.base64("payload");
            default ->
                throw ApiException.badRequest("payload_encoding is '" + call.text("payload_encoding")
                        + "': expected string or base64");
        };
    }
}
