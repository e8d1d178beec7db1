package io.sluicemq.protocol.common.jms;

import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * ActiveMQ's scheduler properties. A consumer receives a delayed message as if it had been sent when the delay ended:
 * without these properties, with a {@link #JOB_ID}, and with its timestamp and expiration moved.
 */
public final class ScheduledSend {
    public static final String PREFIX = "AMQ_SCHEDULED_";

    /** Marks a message that has been delayed. It is not delayed again when an application forwards it. */
    public static final String JOB_ID = "scheduledJobId";

    /** About 1,100 years, so that sums of times cannot overflow. */
    public static final long MAX_DELAY_MILLIS = 1L << 45;

    private static final String DELAY = PREFIX + "DELAY";
    private static final String PERIOD = PREFIX + "PERIOD";
    private static final List<String> REPETITIONS = List.of(PREFIX + "REPEAT", PREFIX + "CRON");

    private ScheduledSend() {}

    /**
     * Returns the delay in milliseconds, or 0. A period without repetitions is the delay if there is no other.
     *
     * @throws IllegalArgumentException if a property is invalid or unsupported; the message names it
     */
    public static long delayMillis(Function<String, @Nullable Object> properties) {
        for (String name : REPETITIONS) {
            if (properties.apply(name) instanceof Object value && !value.toString().matches("0?")) {
                throw new IllegalArgumentException(name + " is not supported");
            }
        }
        long delay = millis(DELAY, properties);
        long effective = delay > 0 ? delay : millis(PERIOD, properties);
        return effective > 0 && properties.apply(JOB_ID) == null ? Math.min(effective, MAX_DELAY_MILLIS) : 0;
    }

    private static long millis(String name, Function<String, @Nullable Object> properties) {
        try {
            return properties.apply(name) instanceof Object value ? Long.parseLong(value.toString()) : 0;
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException(name + " must be a number of milliseconds", e);
        }
    }
}
