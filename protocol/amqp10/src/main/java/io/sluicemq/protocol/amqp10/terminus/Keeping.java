package io.sluicemq.protocol.amqp10.terminus;

import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;

/**
 * Derives the retention time of a suspended link from its terminus expiry policy and timeout (part 3, §3.5.3, §3.5.4).
 * Nothing is retained for dynamic nodes, which end with the connection, or for shared subscriptions, whose unsettled
 * deliveries go to the other consumers.
 */
public final class Keeping {

    /** Unlimited retention. */
    public static final long EVER = -1;

    /** 100 years. */
    private static final long LONGEST_SECONDS = 3_155_760_000L;

    private Keeping() {}

    /** Returns the retention time, {@link #EVER}, or 0 if the state does not outlive the connection. */
    public static long seconds(Source wanted) {
        return wanted.isDynamic() || Subscriptions.has(wanted, Subscriptions.SHARED)
                ? 0
                : seconds(wanted.getExpiryPolicy(), wanted.getTimeout());
    }

    /** Returns the retention time as for a source. The target may be null. */
    public static long seconds(Target wanted) {
        return wanted == null || wanted.isDynamic() ? 0 : seconds(wanted.getExpiryPolicy(), wanted.getTimeout());
    }

    private static long seconds(TerminusExpiryPolicy expiry, UnsignedInteger timeout) {
        if (expiry == TerminusExpiryPolicy.NEVER) {
            return EVER;
        }
        return timeout == null ? 0 : Math.min(timeout.longValue(), LONGEST_SECONDS);
    }

    /** Returns the timeout for the attach response. */
    static UnsignedInteger timeout(UnsignedInteger wanted) {
        return wanted == null ? UnsignedInteger.ZERO : wanted;
    }
}
