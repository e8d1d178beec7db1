package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The first line of a message in an export file. It has the bytes that the sender wrote, so no property is lost. */
final class ExportedMessageCodec {

    private static final int DECODED_BYTES = 4096;
    static final int FIRST_LINE_BYTES = MessageJsonCodec.bytesToLoad(DECODED_BYTES);

    private static final List<String> FIELDS = List.of(
            "decoded", "format", "durable", "priority", "ttl_ms", "deliver_at", "deaths", "header", "body_bytes",
            "body");

    private static final List<String> DEATH_FIELDS = List.of(
            "queue", "reason", "count", "time_ms", "exchange", "routing_keys", "original_expiration",
            "sender_supplied", "description", "arrival_address");

    private static final int MAX_DEATHS_CHARACTERS = 32 * 1024;

    /** Keeps sums of times from overflowing. */
    private static final long MAX_MILLIS = 1L << 60;

    private ExportedMessageCodec() {}

    static ObjectNode json(MessageView view) {
        Message message = view.message().republished("", "", System.currentTimeMillis());
        ObjectNode json = ApiJson.object().set("decoded", MessageJsonCodec.json(view, false, DECODED_BYTES));
        json.put("format", message.format().name()).put("durable", message.durable())
                .put("priority", message.priority())
                .put("ttl_ms", message.ttlMillis() < 0 ? null : (Long) Math.min(message.ttlMillis(), MAX_MILLIS))
                .put("deliver_at",
                        message.notBeforeMillis() == 0 ? null : (Long) Math.min(message.notBeforeMillis(), MAX_MILLIS));
        ArrayNode deaths = json.putArray("deaths");
        for (DeadLetterEvent each : message.deaths()) {
            deaths.addObject().put("queue", each.queue()).put("reason", each.reason().label())
                    .put("count", each.count()).put("time_ms", each.firstTimeMillis()).put("exchange", each.exchange())
                    .put("original_expiration", each.originalExpiration())
                    .put("sender_supplied", each.senderSupplied()).put("description", each.description())
                    .put("arrival_address", each.arrivalAddress())
                    .set("routing_keys", ApiJson.value(each.routingKeys()));
        }
        return json.put("header", message.header()).put("body_bytes", view.bodyBytes()).put("body", message.body());
    }

    /** Returns the message with a valid header and without its body. */
    static Message read(ApiRequest line, MessageAdmin broker) {
        line.requireOnly(FIELDS, _ -> false);
        MessageFormat format = broker.messageFormat(line.text("format"))
                .orElseThrow(() -> ApiException.badRequest("unknown format '" + line.text("format") + "'"));
        byte[] header = line.base64("header");
        if (!format.isValidHeader(header)) {
            throw ApiException.badRequest("header is not valid in the format " + format.name());
        }
        // Address limits do not count a message's dead-letter events, of which a sender supplies at most what its header holds.
        if (line.json().path("deaths").toString().length() > MAX_DEATHS_CHARACTERS + 8L * header.length) {
            throw ApiException.badRequest("deaths is too large for this message");
        }
        Message message = new Message(
                format, "", "", List.of(), header, new byte[0], line.flag("durable", true),
                (int) line.bodyNumber("priority", 0, 255, 0), line.bodyNumber("ttl_ms", 0, MAX_MILLIS, Message.NO_TTL),
                null);
        message.group(format.group(message)).notBefore(line.bodyNumber("deliver_at", 0, MAX_MILLIS, 0));
        return message.forwarded(
                List.of(), line.json().path("deaths").valueStream().map(each -> death(line, each)).toList());
    }

    private static DeadLetterEvent death(ApiRequest line, JsonNode json) {
        ApiRequest death = line.withBody(json instanceof ObjectNode object ? object : ApiJson.object());
        death.requireOnly(DEATH_FIELDS, _ -> false);
        DeadLetterEvent.Reason reason = DeadLetterEvent.Reason.fromLabel(death.text("reason"));
        List<String> keys = json.path("routing_keys").isEmpty() ? List.of() : death.texts("routing_keys");
        if (reason == null
                || !Stream.of(death.text("queue"), death.text("exchange", "")).allMatch(PublishDestination::fits)
                || Stream.concat(keys.stream(), Stream.of(death.text("arrival_address", "")))
                        .anyMatch(key -> key.getBytes(StandardCharsets.UTF_8).length
                                > PublishDestination.MAX_TOPIC_BYTES)) {
            throw ApiException
                    .badRequest("an entry of deaths has an unknown reason, or a name or key that is too long");
        }
        return new DeadLetterEvent(
                death.text("queue"), reason, death.bodyNumber("count", 0, Long.MAX_VALUE, 1),
                death.bodyNumber("time_ms", 0, MAX_MILLIS, 0), death.text("exchange", ""), keys,
                death.textOrNull("original_expiration"), death.flag("sender_supplied", false),
                death.textOrNull("description"), death.textOrNull("arrival_address"));
    }
}
