package io.sluicemq.peers;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;

/**
 * Generates programs for RabbitMQ's HTTP API. The target of a step is a path, its options are the body, and its client
 * selects one of {@link HttpProgramRun#USERS}. In a path, {@code @} stands for the name of the run's virtual host.
 */
final class HttpPrograms {

    enum Action {
        GET, PUT, POST, DELETE,
        /** Opens an AMQP 0-9-1 connection that consumes from an exclusive queue. */
        CONNECT,
        /** Deletes the first binding that the path lists, by its {@code properties_key}. */
        UNBIND,
        /** Exports the definitions at the path and imports them again. */
        REIMPORT
    }

    private static final String ODD = "odd%20a%2Fb%25%C3%A9";
    private static final int STEPS = 40;

    private final Random random;
    private final List<String> queues;
    private final List<WireStep> steps = new ArrayList<>();
    private int client;

    HttpPrograms(Random random) {
        this.random = random;
        queues = List.of("classic", pick(ODD, ODD, "quorum", "exclusive"));
    }

    List<WireStep> generate() {
        steps.add(step(Action.PUT, "queues/@/dead").with("durable", true));
        steps.add(declareExchange("events"));
        for (String queue : queues) {
            steps.add(queue.equals("exclusive") ? step(Action.CONNECT, queue) : declareQueue(queue));
        }
        steps.add(step(Action.POST, "bindings/@/e/events/q/classic").with("routing_key", "a"));
        steps.add(putUser());
        if (random.nextInt(4) > 0) {
            steps.add(new WireStep(Action.PUT, 0, "permissions/@/@", ManagedBroker.ALL_PERMISSIONS));
        }
        while (steps.size() < STEPS) {
            client = random.nextInt(5) == 0 ? random.nextInt(HttpProgramRun.USERS.size()) : 0;
            WireStep step = next();
            // A change by a monitoring user usually ends the comparison, because only RabbitMQ allows it.
            if (step.action() == Action.GET || !HttpProgramRun.USERS.get(client).equals("monitoring")
                    || random.nextInt(15) == 0) {
                steps.add(step);
            }
        }
        client = 0;
        steps.add(step(Action.GET, "definitions/@"));
        if (queues.contains("exclusive")) {
            steps.add(step(Action.GET, pick("consumers/@", "vhosts/@/connections", "vhosts/@/channels")));
        }
        for (String queue : List.of("classic", queues.getLast(), "dead")) {
            steps.add(get(queue).with("count", STEPS).with("ackmode", "ack_requeue_false"));
        }
        return steps;
    }

    private WireStep next() {
        return switch (random.nextInt(30)) {
            case 0, 1 -> declareQueue(rarely(queue(), "amq.reserved"));
            case 2 -> declareExchange(rarely(exchange(), "amq.reserved"));
            case 3 -> step(Action.DELETE, pick("exchanges/@/" + exchange() + pick("", "?if-unused=true"),
                    "queues/@/" + queue() + pick("", "?if-empty=true", "?if-unused=true", "/contents", "/contents")));
            case 4, 5 -> step(Action.POST, binding()).sometimes(random, 90, "routing_key", "a", "#", "a.*", "a b/~é")
                    .sometimes(random, 25, "arguments", Map.of(), Map.of("color", "red"));
            case 6 -> pick(step(Action.UNBIND, binding()), step(Action.DELETE, binding() + pick("/a", "/~")));
            case 7, 8, 9, 10, 11, 12 -> publish();
            case 13, 14, 15 -> get(queue());
            case 16, 17 -> putPolicy();
            case 18, 19, 20 -> administer();
            case 21 -> step(Action.DELETE, administered());
            case 22, 23, 24 -> step(Action.GET, pick(administered(), pick("users/@/permissions", "user-limits/@",
                    "users/@/topic-permissions", "vhost-limits/@", "vhosts/@/permissions", "policies/@",
                    "operator-policies/@", "vhosts/@/topic-permissions")).replaceFirst("/max-.*", ""));
            case 25 -> step(Action.GET, pick("overview", "nodes", "whoami", "cluster-name", "vhosts/@", "consumers/@",
                    "vhosts/@/connections", "vhosts/@/channels", "health/checks/alarms", "connections/missing",
                    pick("queues", "exchanges", "bindings", "policies", "consumers", "definitions") + "/missing"));
            default -> step(Action.GET, pick("queues/@/" + queue(), "queues/@/" + queue() + "/bindings",
                    "exchanges/@/" + exchange() + pick("", "/bindings/source", "/bindings/destination"),
                    pick("bindings/@", binding(), binding() + "/a"),
                    pick("queues/@" + query(), "queues/@" + query(), "exchanges/@")));
        };
    }

    private String query() {
        return pick("", "?columns=name,durable", "?sort=name&sort_reverse=true&columns=name",
                "?columns=name&sort=name&page=" + pick("1", "1&page_size=2", "2&page_size=2", "9", "0", "1&name=E",
                        "1&name=%5E.e&use_regex=true", "1&name=nothing", "1&page_size=501"));
    }

    private WireStep declareQueue(String name) {
        WireStep arguments = step(Action.PUT, "").sometimes(random, 15, "x-message-ttl", 3_600_000)
                .sometimes(random, 3, "x-max-length", -1, "many");
        if (random.nextInt(4) > 0) {
            arguments = arguments.with("x-dead-letter-exchange", "").with("x-dead-letter-routing-key", "dead");
        }
        WireStep step = step(Action.PUT, "queues/@/" + name);
        if (name.equals("quorum")) {
            return step.with("durable", true).with("arguments", arguments.with("x-queue-type", name).options());
        }
        return step.with("arguments", arguments.sometimes(random, 20, "x-queue-type", "classic").options())
                .sometimes(random, 99, "durable", true, true, true, "true", false)
                .sometimes(random, 20, "auto_delete", false, true).sometimes(random, 1, "unknown");
    }

    private WireStep declareExchange(String name) {
        return step(Action.PUT, "exchanges/@/" + name)
                .with("type", rarely(pick("direct", "topic", "fanout", "headers"), "unknown"))
                .sometimes(random, 99, "durable", true, true, false).sometimes(random, 20, "auto_delete", true, false)
                .sometimes(random, 10, "internal", true, false)
                .sometimes(random, 30, "arguments", Map.of(), List.of(), Map.of("alternate-exchange", "amq.fanout"));
    }

    private WireStep publish() {
        WireStep properties = step(Action.POST, "").sometimes(random, 60, "delivery_mode", 1, 2)
                .sometimes(random, 40, "headers", Map.of("color", "red"), Map.of("x-request-id", "r1"),
                        Map.of("CC", List.of("dead")), Map.of("BCC", List.of("dead")),
                        Map.of("count", 3, "ratio", 0.5, "flag", true, "list", List.of(1, "a"), "map", Map.of("a", 1)))
                .sometimes(random, 10, "priority", 0, 3).sometimes(random, 10, "expiration", "600000")
                .sometimes(random, 10, "timestamp", 1_700_000_000).sometimes(random, 5, "user_id", "guest");
        for (String name : List.of("content_type", "content_encoding", "correlation_id", "reply_to", "message_id",
                "type", "app_id")) {
            properties = properties.sometimes(random, 10, name, "some-" + name);
        }
        String exchange = pick("amq.default", exchange());
        boolean binary = random.nextInt(5) == 0;
        return step(Action.POST, "exchanges/@/" + exchange + "/publish").with("properties", properties.options())
                .with("routing_key",
                        exchange.equals("amq.default")
                                ? URLDecoder.decode(queue(), StandardCharsets.UTF_8)
                                : pick("a", "a", "a.b", ""))
                .with("payload", binary ? "/wABAgME" : "m" + steps.size() + " café")
                .with("payload_encoding", binary ? "base64" : "string");
    }

    private WireStep get(String queue) {
        return step(Action.POST, "queues/@/" + queue + "/get").with("count", pick(1, 2, "5"))
                .with("ackmode", pick("ack", "reject") + "_requeue_" + random.nextBoolean())
                .with("encoding", pick("auto", "auto", "base64")).sometimes(random, 20, "truncate", 3, 50_000);
    }

    private WireStep putPolicy() {
        return step(Action.PUT, pick("policies", "policies", "operator-policies") + "/@/" + pick("first", "second"))
                .with("pattern", rarely(pick(".*", "^classic$", "^e"), "(")).with("priority", steps.size())
                .sometimes(random, 70, "apply-to", "queues", "queues", "quorum_queues", "classic_queues", "nothing")
                .with("definition", pick(Map.of("max-length", 100), Map.of("message-ttl", 3_600_000, "max-length", 50),
                        Map.of("alternate-exchange", "amq.fanout"), Map.of("delivery-limit", 50),
                        pick(Map.of(), Map.of("unknown", 1), Map.of("max-length", "many"))));
    }

    private WireStep putUser() {
        return step(Action.PUT, "users/@").with("password_hash", ManagedBroker.passwordHash("secret"))
                .with("tags", pick("", "management", "monitoring,custom", List.of("policymaker")));
    }

    private WireStep administer() {
        return switch (random.nextInt(8)) {
            case 0 -> putUser();
            case 1 -> step(Action.PUT, "vhosts/@").with("description", pick("", "Orders"))
                    .with("tags", pick("a,b", List.of("c"))).sometimes(random, 50, "default_queue_type", "classic");
            case 2 -> step(Action.PUT, pick("vhost-limits/@/max-queues", "user-limits/@/max-channels"))
                    .with("value", pick(3, 100, 100, -1, "many"));
            case 3 -> step(Action.PUT, "topic-permissions/@/" + rarely("@", "missing"))
                    .with("exchange", pick("amq.topic", "events")).with("write", expression())
                    .with("read", expression());
            case 4 -> new WireStep(Action.REIMPORT, 0, "definitions/@");
            default -> step(Action.PUT, "permissions/" + rarely("@", "missing") + "/"
                    + rarely(pick("@", "management", "policymaker"), "missing")).with("configure", expression())
                    .with("write", expression()).with("read", rarely(expression(), "("));
        };
    }

    private String expression() {
        return pick(".*", ".*", "", "^$", "^events$", "^(classic|amq\\.default)$");
    }

    private String administered() {
        return pick("users/@", "permissions/@/@", "permissions/@/management", "topic-permissions/@/@", "vhosts/missing",
                "policies/@/first", "operator-policies/@/first", "vhost-limits/@/max-queues",
                "user-limits/@/max-channels");
    }

    private String binding() {
        return "bindings/@/e/" + exchange() + (random.nextInt(5) == 0 ? "/e/" + exchange() : "/q/" + queue());
    }

    private String queue() {
        return rarely(WireStep.pick(random, queues), "missing");
    }

    private String exchange() {
        return rarely(pick("events", "events", "events", "amq.fanout", ODD), "amq.default");
    }

    private WireStep step(Action action, String path) {
        return new WireStep(action, client, path);
    }

    private String rarely(String usual, String rare) {
        return random.nextInt(15) == 0 ? rare : usual;
    }

    @SafeVarargs
    private <T> T pick(T... values) {
        return values[random.nextInt(values.length)];
    }
}
