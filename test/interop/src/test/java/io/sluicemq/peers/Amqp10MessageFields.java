package io.sluicemq.peers;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.rabbitmq.client.amqp.Message;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;

/** Writes the messages of {@link Amqp10Programs}, and reads everything that an application can see of them. */
final class Amqp10MessageFields {

    private Amqp10MessageFields() {}

    static Message write(WireStep step, Message message) {
        message.body(step.text("body").getBytes(UTF_8)).durable(!step.has("transient"));
        step.options().forEach((name, value) -> {
            switch (name) {
                case "color" -> message.property(name, value.toString());
                case "subject" -> message.subject(value.toString());
                case "user-id" -> message.userId(value.toString().getBytes(UTF_8));
                case "all-fields" -> message.messageId(new UUID(1, 2)).correlationId(7L).replyTo("/queues/replies")
                        .contentType("text/plain").contentEncoding("identity").creationTime(1_700_000_000_123L)
                        .replyToGroupId("group").priority((byte) 2).ttl(Duration.ofMinutes(30))
                        .propertyUnsigned("unsigned", 5).property("ratio", 0.5).propertySymbol("symbol", "s");
                case String _ when name.startsWith("x-") -> message.annotation(name, value);
                default -> { /* an option of the publisher */ }
            }
        });
        return message;
    }

    static Map<String, String> read(Message message) {
        Map<String, String> fields = new TreeMap<>();
        fields.put("body", new String(message.body(), UTF_8));
        fields.put("durable", "" + message.durable());
        fields.put("priority", "" + message.priority());
        fields.put("ttl", "" + message.ttl().toMillis());
        fields.put("first-acquirer", "" + message.firstAcquirer());
        fields.put("delivery-count", "" + message.deliveryCount());
        fields.put("properties", Arrays.deepToString(new Object[] {message.messageId(), message.correlationId(),
            message.userId(), message.to(), message.subject(), message.replyTo(), message.contentType(),
            message.contentEncoding(), message.creationTime(), message.absoluteExpiryTime(), message.groupId(),
            message.replyToGroupId()}));
        message.forEachProperty((name, value) -> add(fields, "property." + name, value));
        message.forEachAnnotation((name, value) -> add(fields, name, value));
        return fields;
    }

    /** Records the types too, because applications cast the values. */
    private static void add(Map<String, String> fields, String name, Object value) {
        String type = value == null ? "null" : value.getClass().getSimpleName();
        switch (value) {
            case Map<?, ?> map -> map.forEach((key, each) -> add(fields, name + "." + key, each));
            case Object[] array -> {
                fields.put(name, type);
                for (int i = 0; i < array.length; i++) {
                    add(fields, name + "[" + i + "]", array[i]);
                }
            }
            case List<?> list -> fields.put(name, "List " + list);
            case null, default -> fields.put(name, name.endsWith("-time") ? type : type + " " + value);
        }
    }
}
