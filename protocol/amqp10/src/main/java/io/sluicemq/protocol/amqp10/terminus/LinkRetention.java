package io.sluicemq.protocol.amqp10.terminus;

import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.jspecify.annotations.Nullable;

/**
 * Derives how long a terminus outlives its link from its expiry policy and timeout (part 3, §3.5.3, §3.5.4). This does not
 * apply to dynamic nodes, which end with the connection, or to shared subscriptions, which no single link owns.
 */
public final class LinkRetention {

    /** Unlimited retention. */
    public static final long FOREVER = -1;

    /** 100 years, which is within the range of the timers. */
    private static final long MAX_TIMEOUT_SECONDS = 3_155_760_000L;

    private LinkRetention() {}

    /** Returns the retention time, {@link #FOREVER}, or 0 if the source does not outlive the connection. */
    public static long seconds(Source requested) {
        return requested.isDynamic() || TopicSubscriptionResolver.has(requested, TopicSubscriptionResolver.SHARED)
                ? 0
                : seconds(requested.getExpiryPolicy(), requested.getTimeout());
    }

    /** Returns whether unsettled deliveries stay with their receiver after a non-closing detach. */
    public static boolean survivesDetach(Source requested) {
        return !TopicSubscriptionResolver.has(requested, TopicSubscriptionResolver.SHARED)
                && (requested.getExpiryPolicy() != TerminusExpiryPolicy.LINK_DETACH || seconds(requested) != 0);
    }

    /** Returns the retention time as for a source. The target may be null. */
    public static long seconds(@Nullable Target requested) {
        return requested == null || requested.isDynamic()
                ? 0
                : seconds(requested.getExpiryPolicy(), requested.getTimeout());
    }

    private static long seconds(TerminusExpiryPolicy expiry, UnsignedInteger timeout) {
        return expiry == TerminusExpiryPolicy.NEVER ? FOREVER : seconds(timeout);
    }

    static long seconds(@Nullable UnsignedInteger timeout) {
        return timeout == null ? 0 : Math.min(timeout.longValue(), MAX_TIMEOUT_SECONDS);
    }

    /** Returns the timeout for the attach response. */
    static UnsignedInteger timeout(@Nullable UnsignedInteger requested) {
        return requested == null ? UnsignedInteger.ZERO : requested;
    }
}
