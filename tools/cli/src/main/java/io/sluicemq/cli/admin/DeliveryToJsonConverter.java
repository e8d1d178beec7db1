package io.sluicemq.cli.admin;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Envelope;
import io.sluicemq.adminapi.ApiJson;
import io.sluicemq.base.Utf8Decoder;
import io.sluicemq.cli.text.JsonYamlCodec;
import java.math.BigDecimal;
import java.util.Base64;
import java.util.Collection;
import java.util.Date;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Converts an AMQP 0-9-1 delivery to the HTTP API's JSON message format. */
final class DeliveryToJsonConverter {

    private DeliveryToJsonConverter() {}

    static ObjectNode json(Envelope envelope, BasicProperties properties, byte[] body) {
        ObjectNode json = JsonYamlCodec.object()
                .put("exchange", envelope.getExchange())
                .put("routing_key", envelope.getRoutingKey())
                .put("redelivered", envelope.isRedeliver())
                .put("payload_bytes", body.length);
        ObjectNode all = json.putObject("properties");
        put(all, "delivery_mode", properties.getDeliveryMode());
        put(all, "priority", properties.getPriority());
        put(all, "content_type", properties.getContentType());
        put(all, "content_encoding", properties.getContentEncoding());
        put(all, "correlation_id", properties.getCorrelationId());
        put(all, "reply_to", properties.getReplyTo());
        put(all, "expiration", properties.getExpiration());
        put(all, "message_id", properties.getMessageId());
        put(all, "timestamp", properties.getTimestamp());
        put(all, "type", properties.getType());
        put(all, "user_id", properties.getUserId());
        put(all, "app_id", properties.getAppId());
        put(all, "headers", properties.getHeaders());
        putPayload(json, body);
        return json;
    }

    private static void put(ObjectNode json, String name, @Nullable Object value) {
        if (value != null) {
            json.set(name, of(value));
        }
    }

    private static JsonNode of(@Nullable Object value) {
        return switch (value) {
            case Map<?, ?> map -> {
                ObjectNode object = JsonYamlCodec.object();
                map.forEach((name, each) -> object.set(name.toString(), of(each)));
                yield object;
            }
            case Collection<?> list -> JsonYamlCodec.array().addAll(list.stream().map(each -> of(each)).toList());
            case Date time -> JsonYamlCodec.object().numberNode(time.getTime() / 1000);
            case Float number -> JsonYamlCodec.object().numberNode(number);
            case BigDecimal number -> JsonYamlCodec.object().numberNode(number);
            case null, default -> ApiJson.value(value);
        };
    }

    /** Adds the body as text if it is valid UTF-8, otherwise in Base64. */
    private static void putPayload(ObjectNode message, byte[] body) {
        String text = Utf8Decoder.decode(body, 0, body.length);
        message.put("payload", text == null ? Base64.getEncoder().encodeToString(body) : text)
                .put("payload_encoding", text == null ? "base64" : "string");
    }
}
