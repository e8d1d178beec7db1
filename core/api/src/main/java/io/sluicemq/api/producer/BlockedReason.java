package io.sluicemq.api.producer;

/**
 * The reason a producer is blocked on an address.
 *
 * @param address empty if a resource alarm or a rate limit blocks the producer, which {@code limit} then describes
 * @param limit a description of the limit reached, such as {@code max-size-bytes 1000000}, or of a slow consumer
 * @param action applies if the producer keeps publishing beyond its connection's limit for parked messages
 */
public record BlockedReason(String address, String virtualHost, String limit, UncooperativeProducerAction action) {

    public boolean closesChannel() {
        return action == UncooperativeProducerAction.CLOSE_CHANNEL;
    }

    public boolean isAlarm() {
        return address.isEmpty();
    }

    /** Names the alarm, or the address and its limit. */
    public String description() {
        return isAlarm() ? limit : "capacity in '" + address + "' (" + limit + ")";
    }
}
