package io.sluicemq.peers;

import static io.sluicemq.peers.WireStep.pick;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Generates programs in which three AMQP 0-9-1 connections share two queues. */
final class Amqp091Programs {

    static final int CLIENTS = 3;
    static final List<String> QUEUES = List.of("a", "b");
    /** Each is named after its type. The direct exchange has the fanout exchange as its alternate. */
    static final List<String> EXCHANGES = List.of("fanout", "direct", "topic", "headers");

    private static final int STEPS = 30;

    enum Action {
        /** Closes the client's channel if it has one, and opens another. */
        OPEN,
        /** Deletes the queue if it exists, and declares it. */
        REPLACE,
        DECLARE, BIND, UNBIND, PUBLISH, CONSUME, CANCEL, GET, ACK, NACK, REJECT, RECOVER, PURGE, COMMIT, ROLLBACK
    }

    private Amqp091Programs() {}

    static List<WireStep> generate(Random random) {
        List<WireStep> steps = new ArrayList<>();
        QUEUES.forEach(queue -> steps.add(withOptions(random, new WireStep(Action.REPLACE, 0, queue))));
        for (Action action : List.of(Action.OPEN, Action.BIND, Action.CONSUME)) {
            for (int client = 0; client < CLIENTS; client++) {
                steps.add(step(random, action, client));
            }
        }
        for (int i = 0; i < STEPS; i++) {
            Action action = pick(random, random.nextBoolean()
                    ? List.of(Action.PUBLISH, Action.PUBLISH, Action.PUBLISH, Action.ACK, Action.NACK, Action.COMMIT)
                    : List.of(Action.values()));
            WireStep step = step(random, action, random.nextInt(CLIENTS));
            if (action == Action.UNBIND) {
                WireStep bound = pick(random, steps.stream().filter(each -> each.action() == Action.BIND).toList());
                step = new WireStep(action, step.client(), bound.target(), bound.options());
            }
            steps.add(step);
        }
        return steps;
    }

    private static WireStep step(Random random, Action action, int client) {
        return withOptions(random, new WireStep(action, client, QUEUES.get(random.nextInt(4) / 3)));
    }

    private static WireStep withOptions(Random random, WireStep step) {
        return switch ((Action) step.action()) {
            case OPEN -> step.sometimes(random, 20, "transacted").sometimes(random, 15, "channel-prefetch", 1, 3);
            case REPLACE, DECLARE -> step.sometimes(random, 25, "x-max-length", 0, 2, 4)
                    .sometimes(random, 8, "x-max-length-bytes", 10)
                    .sometimes(random, 30, "x-overflow", "reject-publish", "reject-publish-dlx")
                    .sometimes(random, 20, "x-max-priority", 2).sometimes(random, 15, "x-single-active-consumer")
                    .sometimes(random, 5, "x-message-ttl", 0)
                    .sometimes(random, 40, "if-unused").sometimes(random, 40, "if-empty");
            case BIND -> step.with("exchange", pick(random, EXCHANGES))
                    .sometimes(random, 90, "key", "k", "k.l", "k.*", "#", "*", "#.l", "k.#", "*.*.l")
                    .sometimes(random, 15, "to-exchange", EXCHANGES.toArray())
                    .sometimes(random, 50, "x-match", "all", "any", "all-with-x", "any-with-x")
                    .sometimes(random, 50, "color", "red", 1).sometimes(random, 30, "x-size", 1, 2);
            case PUBLISH -> step.sometimes(random, 40, "exchange", EXCHANGES.toArray())
                    .sometimes(random, 90, "key", "k", "k.l", "k..l", "l").sometimes(random, 50, "more", 1, 2, 4)
                    .sometimes(random, 30, "mandatory").sometimes(random, 30, "persistent")
                    .sometimes(random, 40, "priority", 1, 2, 5).sometimes(random, 10, "expiration", 0, 3_600_000)
                    .sometimes(random, 10, "CC", "k", "k.l").sometimes(random, 10, "BCC", "k", "k.l")
                    .sometimes(random, 50, "color", "red", 1, 1L).sometimes(random, 30, "x-size", 1, 2);
            case CONSUME -> step.sometimes(random, 80, "prefetch", 1, 1, 2, 3).sometimes(random, 10, "no-ack")
                    .sometimes(random, 4, "exclusive").sometimes(random, 20, "x-priority", -1, 1);
            case GET -> step.sometimes(random, 30, "no-ack");
            case ACK, NACK, REJECT -> step.sometimes(random, 50, "index", 1, 2, 3).sometimes(random, 30, "multiple")
                    .sometimes(random, 60, "requeue").sometimes(random, 5, "tag", 0, 9999);
            case UNBIND, CANCEL, RECOVER, PURGE, COMMIT, ROLLBACK -> step;
        };
    }
}
