package io.sluicemq.api;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Cumulative message counts and recent rates in messages per second. A rate covers the time since its subject was last
 * queried, at least five seconds where possible, so the first query returns a long-term average. Immutable.
 */
public final class MessageRates {

    public static final MessageRates NONE =
            new MessageRates(new long[MessageCounter.COUNT], new double[MessageCounter.COUNT]);

    private final long[] totals;
    private final double[] rates;

    MessageRates(long[] totals, double[] rates) {
        this.totals = totals;
        this.rates = rates;
    }

    public long total(MessageCounter counter) {
        return totals[counter.ordinal()];
    }

    public double rate(MessageCounter counter) {
        return rates[counter.ordinal()];
    }

    public long in() {
        return total(MessageCounter.PUBLISH);
    }

    public double inRate() {
        return rate(MessageCounter.PUBLISH);
    }

    /** Returns the deliveries and gets, including redeliveries. */
    public long out() {
        return outOf(totals);
    }

    static long outOf(long[] totals) {
        return totals[MessageCounter.DELIVER.ordinal()] + totals[MessageCounter.DELIVER_NO_ACK.ordinal()]
                + totals[MessageCounter.GET.ordinal()] + totals[MessageCounter.GET_NO_ACK.ordinal()];
    }

    public double outRate() {
        return rate(MessageCounter.DELIVER) + rate(MessageCounter.DELIVER_NO_ACK) + rate(MessageCounter.GET)
                + rate(MessageCounter.GET_NO_ACK);
    }

    public long acknowledged() {
        return total(MessageCounter.ACK);
    }

    public double acknowledgedRate() {
        return rate(MessageCounter.ACK);
    }

    public MessageRates plus(MessageRates other) {
        return combine(other, 1);
    }

    /** Subtracts {@code part}, clamping at zero because the two may have been sampled at different times. */
    public MessageRates minus(MessageRates part) {
        return combine(part, -1);
    }

    private MessageRates combine(MessageRates other, int sign) {
        long[] newTotals = new long[totals.length];
        double[] newRates = new double[rates.length];
        for (int i = 0; i < totals.length; i++) {
            newTotals[i] = Math.max(0, totals[i] + sign * other.totals[i]);
            newRates[i] = Math.max(0, rates[i] + sign * other.rates[i]);
        }
        return new MessageRates(newTotals, newRates);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof MessageRates that && Arrays.equals(totals, that.totals)
                && Arrays.equals(rates, that.rates);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(totals);
    }

    @Override
    public String toString() {
        return "in " + in() + ", out " + out() + ", acknowledged " + acknowledged();
    }
}
