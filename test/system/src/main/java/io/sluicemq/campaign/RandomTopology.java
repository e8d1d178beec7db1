package io.sluicemq.campaign;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * The queues and exchanges shared by random clients. Each name has fixed properties, so redeclaring it is always valid,
 * although another client may delete it at any time. Immutable.
 */
final class RandomTopology {

    /** @param tracked whether messages reach the queue by one route only, so that none can be settled twice */
    record QueueTemplate(String name, boolean durable, boolean autoDelete, boolean tracked,
            Map<String, Object> arguments) {

        void declare(Channel channel) throws IOException {
            channel.queueDeclare(name, durable, false, autoDelete, arguments);
        }
    }

    record ExchangeTemplate(String name, String type, boolean durable, boolean autoDelete,
            Map<String, Object> arguments) {

        void declare(Channel channel) throws IOException {
            channel.exchangeDeclare(name, type, durable, autoDelete, arguments);
        }
    }

    private final List<QueueTemplate> queues;
    private final List<ExchangeTemplate> exchanges;

    /**
     * @param prefix separates several topologies on one broker
     * @param deliveryLimits whether the broker supports delivery limits on every queue
     */
    RandomTopology(String prefix, boolean deliveryLimits) {
        String dead = prefix + "dead";
        String work = prefix + "work";
        String retry = prefix + "retry";
        String lost = prefix + "lost";
        List<QueueTemplate> kinds = new ArrayList<>(List.of(
                new QueueTemplate(prefix + "plain-1", true, false, true, Map.of("x-max-length", 2_000)),
                new QueueTemplate(prefix + "plain-2", false, false, true, Map.of("x-max-length", 2_000)),
                new QueueTemplate(prefix + "plain-3", true, false, true, Map.of("x-max-length-bytes", 2_000_000)),
                new QueueTemplate(prefix + "fleeting", false, true, true, Map.of("x-max-length", 500)),
                new QueueTemplate(prefix + "short-lived", false, false, true,
                        Map.of("x-expires", 300, "x-max-length", 500)),
                new QueueTemplate(prefix + "priorities", true, false, true,
                        Map.of("x-max-priority", 5, "x-max-length", 500)),
                new QueueTemplate(prefix + "single", true, false, true,
                        Map.of("x-single-active-consumer", true, "x-max-length", 500)),
                new QueueTemplate(prefix + "limited", true, false, true,
                        Map.of("x-max-length", 50, "x-overflow", "reject-publish")),
                new QueueTemplate(prefix + "limited-dlx", true, false, false,
                        Map.of("x-max-length", 50, "x-overflow", "reject-publish-dlx", "x-dead-letter-exchange", "",
                                "x-dead-letter-routing-key", dead)),
                new QueueTemplate(prefix + "expiring", true, false, false,
                        Map.of("x-message-ttl", 100, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead,
                                "x-max-length", 500)),
                new QueueTemplate(work, true, false, false,
                        Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", retry, "x-max-length", 500)),
                new QueueTemplate(retry, true, false, false,
                        Map.of("x-message-ttl", 50, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", work,
                                "x-max-length", 500)),
                new QueueTemplate(dead, true, false, false, Map.of("x-max-length", 500))));
        if (deliveryLimits) {
            kinds.add(new QueueTemplate(prefix + "counted", true, false, false,
                    Map.of("x-delivery-limit", 2, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead,
                            "x-max-length", 500)));
        }
        queues = List.copyOf(kinds);
        exchanges = List.of(new ExchangeTemplate(prefix + "direct", "direct", true, false, Map.of()),
                new ExchangeTemplate(prefix + "topic", "topic", false, false, Map.of("alternate-exchange", lost)),
                new ExchangeTemplate(prefix + "headers", "headers", true, false, Map.of()),
                new ExchangeTemplate(prefix + "fleeting", "topic", false, true, Map.of()),
                new ExchangeTemplate(lost, "fanout", true, false, Map.of()));
    }

    List<QueueTemplate> queues() {
        return queues;
    }

    List<ExchangeTemplate> exchanges() {
        return exchanges;
    }

    QueueTemplate anyQueue(Random random) {
        return queues.get(random.nextInt(queues.size()));
    }

    ExchangeTemplate anyExchange(Random random) {
        return exchanges.get(random.nextInt(exchanges.size()));
    }

    static String anyKey(Random random) {
        return "k" + random.nextInt(4) + "." + (char) ('a' + random.nextInt(4));
    }

    static String anyBindingKey(Random random) {
        return switch (random.nextInt(4)) {
            case 0 -> "k" + random.nextInt(4) + ".*";
            case 1 -> "*." + (char) ('a' + random.nextInt(4));
            case 2 -> "#";
            default -> anyKey(random);
        };
    }

    /** Binding arguments for a headers exchange. */
    static Map<String, Object> anyBindingArguments(Random random) {
        return random.nextBoolean()
                ? Map.of("x-match", random.nextBoolean() ? "any" : "all", "h", random.nextInt(3))
                : Map.of();
    }

    static Map<String, Object> anyHeaders(Random random) {
        Map<String, Object> headers = new HashMap<>();
        headers.put("h", random.nextInt(3));
        if (random.nextInt(4) == 0) {
            headers.put("list", List.of(1, "two", Map.of("three", 3L)));
            headers.put("null", null);
        }
        return headers;
    }
}
