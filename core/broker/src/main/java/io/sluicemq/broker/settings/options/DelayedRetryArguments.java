package io.sluicemq.broker.settings.options;

import io.sluicemq.api.topology.RedeliveryBackoff;
import io.sluicemq.api.topology.RedeliveryBackoff.RetryType;
import io.sluicemq.broker.settings.options.QueueOptions.InvalidQueueArgumentException;
import java.util.Locale;

/** Translates the delayed retry of RabbitMQ 4.3 to a redelivery delay. */
public final class DelayedRetryArguments {

    public static final String TYPE = "x-delayed-retry-type";
    public static final String MIN = "x-delayed-retry-min";
    public static final String MAX = "x-delayed-retry-max";

    private static final String DISABLED = "disabled";

    private DelayedRetryArguments() {}

    /**
     * Returns the back-off of a queue. A delayed retry needs a type and a minimum, which may come from different sources,
     * so neither requires the other.
     *
     * @param configured that of the address settings, which applies without a delayed retry
     */
    static RedeliveryBackoff parse(ArgumentReader in, RedeliveryBackoff configured)
            throws InvalidQueueArgumentException {
        String type = in.oneOf(TYPE, DISABLED, DISABLED, "all", "failed", "returned");
        long min = in.number(MIN, 0, 0, ArgumentReader.MAX_MILLIS);
        long max = in.number(MAX, min, 1, ArgumentReader.MAX_MILLIS);
        return type.equals(DISABLED) || min == 0
                ? configured
                : new RedeliveryBackoff(min, null, max, configured.includesPoison(),
                        RetryType.valueOf(type.toUpperCase(Locale.ROOT)));
    }
}
