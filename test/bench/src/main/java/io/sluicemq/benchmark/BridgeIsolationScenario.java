package io.sluicemq.benchmark;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;

/** The case of AMQ-3331: Q2 fills up on broker B, and Q1 on the same bridge must be unaffected. */
record BridgeIsolationScenario(BridgedSluiceMq a, BridgedSluiceMq b, BridgeResults results, int repeats) {

    static final String CONFIG_B =
            "address-settings: [{match: '*.q2', max-size-messages: 500, address-full-policy: block}]";

    private static final List<String> DISPATCH_TYPES = List.of("auto", "always-sync", "always-async");
    private static final int MESSAGES = 1_000;
    private static final int LIMIT = 500;
    private static final int RATE_MESSAGES = 3_000;

    static String configA(int portB) {
        return "bridges: " + DISPATCH_TYPES.stream()
                .map(type -> BridgedSluiceMq.entry(type, portB,
                        "queues: ['" + type + ".*'], remote-dispatch-type: " + type))
                .toList();
    }

    void run() throws Exception {
        results.table("Dispatch type", "Messages", "Q1 forwarded", "Q2 on A : B", "Q2 after draining",
                "Q1 per second, Q2 full", "Relative to Q2 empty");
        for (String type : DISPATCH_TYPES) {
            List<Double> ratios = new ArrayList<>();
            for (BridgeJmsClient.SendMode mode : BridgeJmsClient.SendMode.values()) {
                ratios.addAll(measure(type, mode));
            }
            results.require(BridgeResults.median(ratios) >= 0.9, type + ": Q1 keeps 90% of its rate");
        }
    }

    /** Returns Q1's rates while Q2 is full, each relative to the mean of the rates before and after. */
    private List<Double> measure(String type, BridgeJmsClient.SendMode mode) throws Exception {
        String q1 = type + ".q1";
        String q2 = type + ".q2";
        List<Double> rates = new ArrayList<>();
        List<Double> ratios = new ArrayList<>();
        String split = "";
        try (BridgeJmsClient fast = new BridgeJmsClient(b, q1, BridgeJmsClient.DEFAULT_PREFETCH);
                BridgeJmsClient stalled = new BridgeJmsClient(b, q2, BridgeJmsClient.DEFAULT_PREFETCH)) {
            double before = rate(fast, q1, mode);
            for (int i = 0; i < repeats; i++) {
                BridgeJmsClient.send(a, mode, MESSAGES, q2, q1);
                fast.receiveInOrder(MESSAGES);
                BridgeResults.await(q2 + " is full", () -> b.messages(q2) >= LIMIT && a.hasLink(q2, "no-credit"));
                rates.add(rate(fast, q1, mode));
                split = a.messages(q2) + " : " + b.messages(q2);
                results.require(split.equals((MESSAGES - LIMIT) + " : " + LIMIT),
                        type + ", " + mode + ": Q2 stops at exactly " + LIMIT + ", but was " + split);
                stalled.receiveInOrder(MESSAGES);
                double after = rate(fast, q1, mode);
                ratios.add(2 * rates.getLast() / (before + after));
                before = after;
            }
            BridgeResults.await("the queues are empty",
                    () -> a.messages(q1) + a.messages(q2) + b.messages(q1) + b.messages(q2) == 0);
        }
        results.row(type, mode, MESSAGES, split, MESSAGES, Math.round(BridgeResults.median(rates)),
                BridgeResults.median(ratios));
        return ratios;
    }

    private double rate(BridgeJmsClient consumer, String queue, BridgeJmsClient.SendMode mode) throws Exception {
        long start = System.nanoTime();
        Future<Double> seconds = BridgeResults.inBackground(() -> {
            consumer.receiveInOrder(RATE_MESSAGES);
            return BridgeResults.secondsSince(start);
        });
        BridgeJmsClient.send(a, mode, RATE_MESSAGES, queue);
        return RATE_MESSAGES / seconds.get();
    }
}
