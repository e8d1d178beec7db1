package io.sluicemq.campaign;

import java.util.ArrayList;
import java.util.List;

/**
 * Estimates a ratio of throughputs from pairs of measurements, and compares it with a minimum. On a noisy machine, the
 * error of a fixed number of pairs can exceed the distance to the minimum, so that chance decides the result. The
 * number of pairs therefore depends on the error. The rule is the same for a ratio above and below the minimum.
 */
public final class PairedRatio {

    private static final int MAX_PAIRS_FACTOR = 8;
    private static final int CONCLUSIVE_STANDARD_ERRORS = 2;

    private final double minRatio;
    private final int minPairs;
    private final List<Double> logarithms = new ArrayList<>();

    /** @param minPairs the number of pairs before the first evaluation; the maximum is eight times as many */
    public PairedRatio(double minRatio, int minPairs) {
        this.minRatio = minRatio;
        this.minPairs = minPairs;
    }

    /** Adds the ratio of one pair. */
    public void add(double ratio) {
        logarithms.add(Math.log(ratio));
    }

    public int pairs() {
        return logarithms.size();
    }

    /**
     * Returns true until the estimate is two standard errors from the minimum, or the maximum of pairs is reached. It
     * evaluates only after each multiple of {@code minPairs}, because every evaluation is a chance to stop by luck.
     */
    public boolean needsMorePairs() {
        if (pairs() == 0 || pairs() % minPairs != 0) {
            return true;
        }
        return pairs() < MAX_PAIRS_FACTOR * minPairs
                && Math.abs(estimate() - minRatio) < CONCLUSIVE_STANDARD_ERRORS * standardError();
    }

    /** Returns false only if the whole interval of two standard errors is below the minimum. */
    public boolean passes() {
        return estimate() + CONCLUSIVE_STANDARD_ERRORS * standardError() >= minRatio;
    }

    /** The geometric mean. Ratios often form one group below 1 and one above, and a median would ignore one of them. */
    private double estimate() {
        return Math.exp(meanLogarithm());
    }

    private double meanLogarithm() {
        return logarithms.stream().mapToDouble(Double::doubleValue).average().orElseThrow();
    }

    private double standardError() {
        double mean = meanLogarithm();
        double squares = logarithms.stream().mapToDouble(each -> Math.pow(each - mean, 2)).sum();
        return estimate() * Math.sqrt(squares) / pairs();
    }

    @Override
    public String toString() {
        return "%.3f (geometric mean of %d pairs), standard error %.3f".formatted(estimate(), pairs(), standardError());
    }
}
