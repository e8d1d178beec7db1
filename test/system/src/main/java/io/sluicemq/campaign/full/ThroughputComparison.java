package io.sluicemq.campaign.full;

import io.sluicemq.campaign.PairedRatio;
import java.io.PrintStream;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;

/** Compares throughput with and without a full queue, in alternating pairs to cancel out machine noise. */
final class ThroughputComparison {

    private static final double MIN_RATIO = 0.9;

    private static final int WARMUP_MESSAGES = 5_000;

    private final int pairs;
    private final int seconds;
    private final PrintStream out;

    /** Sets up a workload, measures it with {@link #measure} and tears it down. */
    interface MeasuredLoad {
        double perSecond(boolean besideFull) throws Exception;
    }

    ThroughputComparison(int pairs, int seconds, PrintStream out) {
        this.pairs = pairs;
        this.seconds = seconds;
        this.out = out;
    }

    /** Prints the measurements and returns whether the geometric mean of the ratios is acceptable. */
    boolean passes(String prefix, Enum<?> mode, MeasuredLoad flow) throws Exception {
        flow.perSecond(false); // JIT warm-up
        double alone = 0;
        double beside = 0;
        PairedRatio ratio = new PairedRatio(MIN_RATIO, pairs);
        while (ratio.needsMorePairs()) {
            // Alternate the order so that drift in JVM or machine speed affects both equally.
            boolean aloneFirst = ratio.pairs() % 2 == 0;
            double first = flow.perSecond(!aloneFirst);
            double second = flow.perSecond(aloneFirst);
            double one = aloneFirst ? first : second;
            double other = aloneFirst ? second : first;
            alone += one;
            beside += other;
            ratio.add(other / one);
        }
        out.printf("%s%s: %,.0f msg/s alone, %,.0f with a full queue on the same connection: ratio %s%n",
                prefix, mode.name().toLowerCase(Locale.ROOT).replace('_', ' '), alone / ratio.pairs(),
                beside / ratio.pairs(), ratio);
        return ratio.passes();
    }

    /** Returns the counter's rate per second, after warm-up. */
    double measure(AtomicLong arrived) throws InterruptedException {
        ConditionPoller.await("warm-up completes", () -> arrived.get() > WARMUP_MESSAGES);
        long before = arrived.get();
        long start = System.nanoTime();
        Thread.sleep(seconds * 1_000L);
        return (arrived.get() - before) * 1e9 / (System.nanoTime() - start);
    }
}
