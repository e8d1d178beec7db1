package io.sluicemq.campaign.noisy;

import io.sluicemq.harness.JmsBody;
import io.sluicemq.harness.JmsLibrary;
import java.util.List;
import java.util.SplittableRandom;

/**
 * The parameters of a workload of many connections, each of which sends one message. The seed determines them.
 *
 * @param bodyBytes the approximate size of a body before compression
 * @param subscribers the queues that receive every message; each has its own consumer
 * @param paused whether all uploads pause halfway
 * @param fullQueue whether most producers are blocked until the consumers start
 */
record CrowdPlan(long seed, int connections, JmsLibrary producer, JmsLibrary consumer, JmsBody body, int bodyBytes,
        boolean compressed, int subscribers, boolean paused, boolean fullQueue, Xa xa) {

    /** More than twice the broker's heap. */
    private static final int TOTAL_BYTES = 300 << 20;

    private static final int MAX_BODY_BYTES = 40 << 20;

    enum Xa {
        NONE,
        /** All branches are prepared before the first commits. */
        COMMIT,
        /** Each producer ends a further branch, and closes its connection without preparing it. */
        ABANDON
    }

    static CrowdPlan of(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int connections = pick(random, List.of(1, 10, 150, 300, 1000));
        JmsLibrary producer = pick(random, List.of(JmsLibrary.values()));
        JmsBody body = pick(random, List.of(JmsBody.values()));
        int subscribers = connections > 10 ? 1 : pick(random, List.of(1, 20));
        // The clients need an object, or several, for each small value.
        int divisor = body == JmsBody.MAP || body == JmsBody.STREAM ? 4 : 1;
        int bodyBytes = Math.min(MAX_BODY_BYTES, TOTAL_BYTES / connections / subscribers) / divisor;
        Xa xa = producer.supportsXa() ? pick(random, List.of(Xa.values())) : Xa.NONE;
        return new CrowdPlan(seed, connections, producer, pick(random, List.of(JmsLibrary.values())), body,
                random.nextInt(4) == 0 ? Math.min(bodyBytes, 100_000) : bodyBytes,
                producer.compresses() && random.nextBoolean(), subscribers, random.nextInt(3) == 0,
                xa == Xa.NONE && subscribers == 1 && random.nextBoolean(), xa);
    }

    private static <T> T pick(SplittableRandom random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
