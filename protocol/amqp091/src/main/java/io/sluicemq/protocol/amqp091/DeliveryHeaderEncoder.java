package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.Delivery;
import io.sluicemq.api.Message;
import io.sluicemq.api.value.Timestamp;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.BasicPropertiesEditor;
import io.sluicemq.protocol.amqp091.codec.BasicProperty;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Produces a delivery's property bytes. The publisher's bytes are reused unless the broker adds RabbitMQ's
 * {@code x-delivery-count} or dead-letter headers. Dead-lettering also removes the expiration, which no longer applies.
 */
final class DeliveryHeaderEncoder {

    static final String X_DEATH = "x-death";

    private DeliveryHeaderEncoder() {}

    static byte[] of(Delivery delivery) {
        Message message = delivery.message();
        return message.deaths().isEmpty() && !failedBefore(delivery)
                ? message.header()
                : encode(BasicProperties.of(message.header()), message.deaths(), delivery);
    }

    /** Encodes the properties of a message converted from another protocol. */
    static byte[] of(BasicProperties converted, List<DeadLetterEvent> deaths, Delivery delivery) {
        return deaths.isEmpty() && !failedBefore(delivery) ? converted.bytes() : encode(converted, deaths, delivery);
    }

    private static boolean failedBefore(Delivery delivery) {
        return delivery.reportsDeliveryCount() && delivery.deliveryCount() > 0;
    }

    private static byte[] encode(BasicProperties properties, List<DeadLetterEvent> deaths, Delivery delivery) {
        BasicPropertiesEditor editor = properties.edit();
        if (!deaths.isEmpty()) {
            addDeaths(deaths, editor);
        }
        if (failedBefore(delivery)) {
            editor.setHeader("x-delivery-count", (long) delivery.deliveryCount());
        }
        return editor.build().bytes();
    }

    private static void addDeaths(List<DeadLetterEvent> deaths, BasicPropertiesEditor editor) {
        List<Map<String, Object>> history = new ArrayList<>(deaths.size());
        DeadLetterEvent first = deaths.getLast();
        for (DeadLetterEvent death : deaths) {
            history.add(table(death));
            if (death.firstTimeMillis() < first.firstTimeMillis()) {
                first = death;
            }
        }
        DeadLetterEvent last = deaths.getFirst();
        editor.remove(BasicProperty.EXPIRATION)
                .setHeader(X_DEATH, history)
                .setHeader("x-first-death-exchange", first.exchange())
                .setHeader("x-first-death-queue", first.queue())
                .setHeader("x-first-death-reason", first.reason().label())
                .setHeader("x-last-death-exchange", last.exchange())
                .setHeader("x-last-death-queue", last.queue())
                .setHeader("x-last-death-reason", last.reason().label());
    }

    private static Map<String, Object> table(DeadLetterEvent death) {
        Map<String, Object> table = new LinkedHashMap<>();
        table.put("count", death.count());
        table.put("reason", death.reason().label());
        table.put("queue", death.queue());
        table.put("time", new Timestamp(death.firstTimeMillis() / 1000));
        table.put("exchange", death.exchange());
        table.put("routing-keys", death.routingKeys());
        if (death.description() != null) {
            table.put("description", death.description());
        }
        if (death.originalExpiration() != null) {
            table.put("original-expiration", death.originalExpiration());
        }
        return table;
    }
}
