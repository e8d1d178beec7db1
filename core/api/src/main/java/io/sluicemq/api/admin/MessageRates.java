package io.sluicemq.api.admin;

/**
 * Cumulative message counts and recent rates in messages per second. A rate covers the time since the queue was last
 * queried, at least five seconds where possible, so the first query returns a long-term average.
 *
 * @param in messages enqueued
 * @param out messages delivered, including redeliveries
 */
public record MessageRates(
        long in, long out, long acknowledged, double inRate, double outRate, double acknowledgedRate) {

    public static final MessageRates NONE = new MessageRates(0, 0, 0, 0, 0, 0);

    public MessageRates plus(MessageRates other) {
        return new MessageRates(
                in + other.in, out + other.out, acknowledged + other.acknowledged, inRate + other.inRate,
                outRate + other.outRate, acknowledgedRate + other.acknowledgedRate);
    }

    /** Subtracts {@code part}, clamping at zero because the two may have been sampled at different times. */
    public MessageRates minus(MessageRates part) {
        return new MessageRates(
                Math.max(0, in - part.in), Math.max(0, out - part.out), Math.max(0, acknowledged - part.acknowledged),
                Math.max(0, inRate - part.inRate), Math.max(0, outRate - part.outRate),
                Math.max(0, acknowledgedRate - part.acknowledgedRate));
    }
}
