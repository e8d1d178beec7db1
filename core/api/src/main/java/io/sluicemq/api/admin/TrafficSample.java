package io.sluicemq.api.admin;

/**
 * The message counts of one interval, and the queue depth at its end.
 *
 * @param atMillis the end of the interval, in epoch milliseconds
 * @param blocked messages waiting for capacity; recorded only for the whole broker
 */
public record TrafficSample(
        long atMillis, long in, long out, long acknowledged, long ready, long unacknowledged, long blocked) {

    public static final int INTERVAL_SECONDS = 10;

    public TrafficSample plus(TrafficSample other) {
        return new TrafficSample(
                atMillis, in + other.in, out + other.out, acknowledged + other.acknowledged, ready + other.ready,
                unacknowledged + other.unacknowledged, blocked + other.blocked);
    }
}
