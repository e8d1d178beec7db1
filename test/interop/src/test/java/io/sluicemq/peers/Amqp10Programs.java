package io.sluicemq.peers;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Generates programs for RabbitMQ's AMQP 1.0 client. Client 0 has all permissions, and a program changes those of
 * client 1. The name of a queue determines its type. {@link Amqp091Programs} covers the other arguments and the policies.
 */
final class Amqp10Programs {

    enum Action {
        DECLARE_QUEUE, QUEUE_INFO, PURGE, DELETE_QUEUE, DECLARE_EXCHANGE, DELETE_EXCHANGE, BIND, UNBIND,
        PUBLISH, CONSUME, SETTLE, PAUSE, UNPAUSE, CANCEL, REQUEST, RECONNECT, PERMIT
    }

    static final String QUORUM = "quorum";
    static final String STREAM = "stream";
    static final String EXCLUSIVE = "exclusive";
    static final String DEAD = "dead";
    private static final String ODD = "odd a/b%é?";
    private static final int STEPS = 36;

    private final Random random;
    private final List<String> queues;
    private final List<WireStep> steps = new ArrayList<>();
    private final Map<String, WireStep> declarations = new HashMap<>();

    Amqp10Programs(Random random) {
        this.random = random;
        queues = List.of(pick("classic", ODD), pick(QUORUM, QUORUM, STREAM, EXCLUSIVE));
    }

    List<WireStep> generate() {
        steps.add(new WireStep(Action.DECLARE_QUEUE, 0, DEAD));
        steps.add(new WireStep(Action.CONSUME, 0, DEAD));
        steps.add(declareExchange(0, "events"));
        for (String queue : queues) {
            steps.add(declareQueue(0, queue));
            steps.add(new WireStep(Action.BIND, 0, "events").with("queue", queue).with("key", pick("a", "a.b")));
        }
        while (steps.size() < STEPS) {
            steps.add(next(random.nextInt(4) / 3));
        }
        queues.forEach(queue -> steps.add(new WireStep(Action.CONSUME, 0, queue)));
        steps.add(new WireStep(Action.CONSUME, 0, DEAD));
        return steps;
    }

    private WireStep next(int client) {
        return switch (random.nextInt(40)) {
            case 0, 1 -> declareQueue(client, rarely(queue(), "amq.reserved"));
            case 2 -> new WireStep(Action.QUEUE_INFO, client, queue());
            case 3 -> new WireStep(pick(Action.PURGE, Action.DELETE_QUEUE), client, queue());
            case 4 -> declareExchange(client, rarely(exchange(), "amq.reserved"));
            case 5 -> new WireStep(pick(Action.DELETE_EXCHANGE, Action.REQUEST), client, exchange());
            case 6, 7 -> binding(Action.BIND, client);
            case 8 -> random.nextBoolean() ? binding(Action.UNBIND, client) : following(Action.BIND, Action.UNBIND);
            case 9, 10, 11, 12 -> consume(client, queue());
            case 13 -> following(Action.CONSUME, pick(Action.PAUSE, Action.UNPAUSE));
            case 14 -> random.nextBoolean()
                    ? following(Action.CONSUME, Action.CANCEL)
                    : new WireStep(Action.RECONNECT, client, "");
            case 15, 16 -> new WireStep(Action.PERMIT, 1, "").with(pick("configure", "write", "read"),
                    pick("^$", "^events$", "^(classic|quorum|amq\\.default)$"));
            case 17, 18, 19, 20, 21, 22, 23, 24 -> new WireStep(Action.SETTLE, client, WireStep.pick(random, queues))
                    .with("outcome", pick("accept", "accept", "discard", "discard-annotated", "requeue", "requeue",
                            "requeue-failed", "requeue-annotated"))
                    .sometimes(random, 20, "batch");
            default -> publish(client);
        };
    }

    /** Applies an action to the subject of an earlier step. */
    private WireStep following(Action earlier, Action action) {
        WireStep step = WireStep.pick(random, steps.stream().filter(each -> each.action() == earlier).toList());
        return new WireStep(action, step.client(), step.target(), step.options());
    }

    private WireStep declareQueue(int client, String name) {
        WireStep step = new WireStep(Action.DECLARE_QUEUE, client, name);
        if (name.equals(STREAM)) {
            step = step.sometimes(random, 30, "x-max-age", "1h", "2h");
        } else {
            step = step.sometimes(random, 20, "x-message-ttl", 3_600_000L, 7_200_000L);
            if (random.nextInt(4) > 0) {
                step = step.with("x-dead-letter-exchange", "").with("x-dead-letter-routing-key", DEAD);
            }
            if (name.equals(QUORUM)) {
                step = step.sometimes(random, 30, "x-delivery-limit", 1, 3);
            } else if (random.nextInt(4) == 0) {
                step = step.with("x-max-length", 2L).with("x-overflow", pick("reject-publish", "reject-publish-dlx"));
            } else {
                step = step.sometimes(random, 15, "auto-delete").sometimes(random, 15, "x-single-active-consumer");
            }
        }
        return redeclared(step).sometimes(random, 3, "x-max-length-bytes", -1L, "many");
    }

    private WireStep declareExchange(int client, String name) {
        return redeclared(new WireStep(Action.DECLARE_EXCHANGE, client, name)
                .with("type", pick("direct", "fanout", "topic", "headers")).sometimes(random, 3, "type", "unknown")
                .sometimes(random, 15, "auto-delete").sometimes(random, 15, "alternate-exchange", "amq.fanout"));
    }

    /** Half of the further declarations are equivalent to the first. */
    private WireStep redeclared(WireStep step) {
        WireStep first = declarations.computeIfAbsent(step.action() + step.target(), _ -> step);
        return random.nextBoolean() ? step : new WireStep(step.action(), step.client(), step.target(), first.options());
    }

    private WireStep binding(Action action, int client) {
        WireStep step = new WireStep(action, client, exchange()).with("key", pick("", "a", "a.*", "#", ODD))
                .sometimes(random, 25, "color", "red", "blue");
        return random.nextInt(5) == 0 ? step.with("exchange", exchange()) : step.with("queue", queue());
    }

    private WireStep consume(int client, String queue) {
        WireStep step = new WireStep(Action.CONSUME, client, queue);
        if (queue.equals(STREAM)) {
            return step.with("offset", pick("first", "first", "next", "0"))
                    .sometimes(random, 25, "color", "red", "&p:bl")
                    .sometimes(random, 25, "subject", "order", "&s:voice").sometimes(random, 15, "filter-value", "eu")
                    .sometimes(random, 4, "sql", "color = 'red'");
        }
        return random.nextInt(8) == 0 ? step.with("pre-settled", true) : step.sometimes(random, 25, "credits", 1);
    }

    private WireStep publish(int client) {
        WireStep step = random.nextInt(5) < 3
                ? new WireStep(Action.PUBLISH, client, queue())
                : new WireStep(Action.PUBLISH, client, exchange()).with("key", pick("a", "a", "a.b", "", ODD));
        return step.with("body", "m" + steps.size()).sometimes(random, 25, "anonymous")
                .sometimes(random, 20, "transient").sometimes(random, 50, "color", "red", "blue")
                .sometimes(random, 40, "subject", "order", "invoice").sometimes(random, 15, "all-fields")
                .sometimes(random, 20, "x-stream-filter-value", "eu", "us")
                .sometimes(random, 15, "x-opt-origin", "a", 7L)
                .sometimes(random, 4, "x-cc", List.of("a")).sometimes(random, 5, "user-id", "guest");
    }

    private String queue() {
        return rarely(WireStep.pick(random, queues), "missing");
    }

    private String exchange() {
        return pick("events", "events", "events", "events", "amq.fanout", ODD);
    }

    private String rarely(String usual, String rare) {
        return random.nextInt(15) == 0 ? rare : usual;
    }

    @SafeVarargs
    private <T> T pick(T... values) {
        return values[random.nextInt(values.length)];
    }
}
