package io.sluicemq.api.admin;

/**
 * An active memory or disk alarm.
 *
 * @param sinceMillis its duration so far
 * @param blocked a noun phrase for the producers that it blocks, such as {@code producers of persistent messages}
 */
public record ResourceAlarmView(String reason, long sinceMillis, String blocked) {

    public static final String ALL_PRODUCERS = "all producers";

    /** Creates an alarm that blocks all producers. */
    public ResourceAlarmView(String reason, long sinceMillis) {
        this(reason, sinceMillis, ALL_PRODUCERS);
    }

    public boolean blocksAllProducers() {
        return blocked.equals(ALL_PRODUCERS);
    }
}
