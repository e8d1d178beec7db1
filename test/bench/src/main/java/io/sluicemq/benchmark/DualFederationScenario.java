package io.sluicemq.benchmark;

import jakarta.jms.JMSException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;

/** The case of ARTEMIS-4314: two brokers federate a queue from each other, and broker A holds a backlog. */
record DualFederationScenario(BridgedNode a, BridgedNode b, BridgeResults results, int prefetch, int repeats) {

    /** A queue that is not federated. */
    private static final String LOCAL = "local";

    private static final int MESSAGES = 5_000;
    private static final Duration WORK_PER_MESSAGE = Duration.ofMillis(10);
    private static final Duration SLOW_PHASE = Duration.ofSeconds(6);
    private static final Duration DRAIN_LIMIT = Duration.ofSeconds(12);

    /** Idle times are percentages; the drain time is infinite beyond the limit. */
    record Outcome(long crossedBack, double idleA, double idleB, long leftOnB, boolean returned, double drainSeconds) {

        void check(BridgeResults results) {
            results.require(crossedBack == 0, "no message crosses twice while both sides consume");
            results.require(Math.abs(idleB - idleA) <= 5, "the consumers' idle times are within 5 points");
            results.require(leftOnB <= 50, "at most 50 messages are left on B");
            results.require(returned, "the messages left on B return, and each message is consumed once");
            results.require(drainSeconds <= 2, "B drains the backlog within 2 s");
        }
    }

    static void printHeading(BridgeResults results) {
        results.table("Federation", "Crossings per consumed message", "Crossed back", "B idle, %", "A idle, %",
                "Left on B", "Returned to A", "Drain from B, s", "Local drain, s");
    }

    Outcome run(String label, String queue) throws Exception {
        double local = medianDrainSeconds(a, LOCAL);
        BridgeJmsClient.send(a, BridgeJmsClient.SendMode.TRANSACTED, MESSAGES, queue);
        long startA = a.arrivals(queue);
        long startB = b.arrivals(queue);
        List<Integer> consumed = Collections.synchronizedList(new ArrayList<>());
        double idleA;
        double idleB;
        double crossings;
        long crossedBack;
        long left;
        try (BridgeJmsClient onA = new BridgeJmsClient(a, queue, prefetch)) {
            try (BridgeJmsClient onB = new BridgeJmsClient(b, queue, prefetch)) {
                Future<Double> other = BridgeResults.inBackground(() -> consumeSlowly(onA, consumed));
                idleB = consumeSlowly(onB, consumed);
                idleA = other.get();
                crossedBack = a.arrivals(queue) - startA;
                crossings = (double) (crossedBack + b.arrivals(queue) - startB) / consumed.size();
                left = b.messages(queue);
            }
            left = Math.max(left, b.messages(queue));
            consumeRest(onA, consumed);
        }
        boolean returned = Set.copyOf(consumed).size() == MESSAGES;
        double drain = medianDrainSeconds(b, queue);
        results.row(label, crossings, crossedBack, idleB, idleA, left, returned ? "yes" : "no",
                Double.isFinite(drain) ? drain : "over " + DRAIN_LIMIT.toSeconds(), local);
        return new Outcome(crossedBack, idleA, idleB, left, returned, drain);
    }

    /** Returns the percentage of the time after the first message that the consumer spent waiting. */
    private static double consumeSlowly(BridgeJmsClient consumer, List<Integer> consumed) throws Exception {
        int number = consumer.receive(System.nanoTime() + DRAIN_LIMIT.toNanos());
        long start = System.nanoTime();
        double busy = 0;
        for (; number >= 0; number = consumer.receive(start + SLOW_PHASE.toNanos())) {
            long received = System.nanoTime();
            consumed.add(number);
            Thread.sleep(WORK_PER_MESSAGE);
            busy += BridgeResults.secondsSince(received);
        }
        return 100 * (1 - busy / BridgeResults.secondsSince(start));
    }

    private static void consumeRest(BridgeJmsClient consumer, List<Integer> consumed) throws JMSException {
        long deadline = System.nanoTime() + DRAIN_LIMIT.toNanos();
        while (consumed.size() < MESSAGES) {
            int number = consumer.receive(deadline);
            if (number < 0) {
                return;
            }
            consumed.add(number);
        }
    }

    /** Repeats the measurement only while the total stays within half the limit. */
    private double medianDrainSeconds(BridgedNode node, String queue) throws JMSException {
        List<Double> samples = new ArrayList<>();
        for (double total = 0; samples.size() < repeats && 2 * total < DRAIN_LIMIT.toSeconds();
                total += samples.getLast()) {
            BridgeJmsClient.send(a, BridgeJmsClient.SendMode.TRANSACTED, MESSAGES, queue);
            List<Integer> consumed = new ArrayList<>();
            long start = System.nanoTime();
            try (BridgeJmsClient consumer = new BridgeJmsClient(node, queue, prefetch)) {
                consumeRest(consumer, consumed);
                samples.add(consumed.size() == MESSAGES ? BridgeResults.secondsSince(start) : Double.POSITIVE_INFINITY);
            }
        }
        return BridgeResults.median(samples);
    }
}
