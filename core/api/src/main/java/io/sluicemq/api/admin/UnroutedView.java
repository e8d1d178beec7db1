package io.sluicemq.api.admin;

/**
 * The persistent messages that were sent to one address and reached no queue.
 *
 * @param kind {@code queue}, {@code topic} or {@code exchange}
 * @param lastMillis the time of the latest one, in epoch milliseconds
 */
public record UnroutedView(String virtualHost, String kind, String address, long messages, long lastMillis) {

    public UnroutedView plus(UnroutedView other) {
        return new UnroutedView(
                virtualHost, kind, address, messages + other.messages, Math.max(lastMillis, other.lastMillis));
    }
}
