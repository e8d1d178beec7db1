package io.sluicemq.peers;

import static io.sluicemq.peers.WireStep.pick;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Generates programs for three MQTT sessions and a shared subscription with up to three members. */
final class MqttPrograms {

    static final int CLIENTS = 3;
    /** A run replaces this level by one of 300 bytes. */
    static final String LONG = "LONG";

    private static final int STEPS = 30;
    private static final List<String> TOPICS =
            List.of("a", "a", "a/b", "a/b", "a/", "a//b", "/a", "a.b", "a/*", "é/b", "$a", "a/" + LONG);
    private static final List<String> FILTERS =
            List.of("#", "#", "a/#", "a/+", "+", "+/b", "+/+/#", "a", "a/b", "a/*", "a.b", "+/" + LONG);

    enum Action {
        /** Takes the session over if the client has a connection. */
        CONNECT,
        DISCONNECT,
        /** Closes the socket without a DISCONNECT. */
        DROP,
        SUBSCRIBE, UNSUBSCRIBE, PUBLISH,
        /** Withholds the following acknowledgements. */
        HOLD,
        ACKNOWLEDGE,
        /** Adds a member to the shared subscription, or removes it. */
        SHARE
    }

    private MqttPrograms() {}

    /** @param version5 whether most connections use MQTT 5; the others use 3.1.1 */
    static List<WireStep> generate(Random random, boolean version5) {
        List<WireStep> steps = new ArrayList<>();
        for (Action action : List.of(Action.CONNECT, Action.SUBSCRIBE)) {
            for (int client = 0; client < CLIENTS; client++) {
                steps.add(step(random, action, client, version5));
            }
        }
        for (int i = 0; i < STEPS; i++) {
            Action action = pick(random, random.nextBoolean()
                    ? List.of(Action.PUBLISH, Action.PUBLISH, Action.PUBLISH, Action.SUBSCRIBE, Action.CONNECT)
                    : List.of(Action.values()));
            WireStep step = step(random, action, random.nextInt(CLIENTS), version5);
            if (action == Action.UNSUBSCRIBE) {
                WireStep made = pick(random, steps.stream().filter(each -> each.action() == Action.SUBSCRIBE).toList());
                step = new WireStep(action, made.client(), made.target());
            }
            steps.add(step);
        }
        return steps;
    }

    private static WireStep step(Random random, Action action, int client, boolean version5) {
        WireStep step = new WireStep(action, client, "");
        return switch (action) {
            case CONNECT -> step.sometimes(random, version5 ? 90 : 0, "version5").sometimes(random, 20, "clean")
                    .sometimes(random, 15, "transient").sometimes(random, 20, "receive-maximum", 1, 2)
                    .sometimes(random, 20, "will", "a", LONG).sometimes(random, 65, "qos", 1, 2)
                    .sometimes(random, 30, "retain").sometimes(random, 20, "will-delay");
            case DISCONNECT -> step.sometimes(random, 25, "with-will").sometimes(random, 15, "transient");
            case SUBSCRIBE -> new WireStep(action, client, pick(random, FILTERS)).sometimes(random, 75, "qos", 1, 2)
                    .sometimes(random, 20, "no-local").sometimes(random, 25, "retain-as-published")
                    .sometimes(random, 30, "retain-handling", 1, 2).sometimes(random, 30, "identifier", 1, 2, 3);
            case PUBLISH -> new WireStep(action, client, pick(random, TOPICS)).sometimes(random, 70, "qos", 1, 2)
                    .sometimes(random, 35, "retain").sometimes(random, 10, "empty").sometimes(random, 25, "more", 1, 2)
                    .sometimes(random, 25, "properties").sometimes(random, 20, "alias", 1, 2)
                    .sometimes(random, 15, "repeat");
            case HOLD -> step.sometimes(random, 30, "only-pubcomp");
            case SHARE -> step.sometimes(random, version5 ? 100 : 0, "version5");
            case DROP, UNSUBSCRIBE, ACKNOWLEDGE -> step;
        };
    }
}
