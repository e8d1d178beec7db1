package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.settings.AddressLimits;
import org.jspecify.annotations.Nullable;

/**
 * How far a queue that is bound to an exchange may stop the producers that it shares with other queues.
 *
 * @param endsAtShare whether it is deleted at its share of memory or disk, instead of blocking them
 * @param endsAtOwnLimit whether it is deleted at a limit that its name or arguments select, instead of blocking or
 *     rejecting them
 * @param ignoresLength whether it accepts messages beyond the length limit that its arguments set
 * @param imposedLimits replaces the address limits that its name or arguments select; null if those apply
 * @param imposedRate replaces the publish rate that its name selects; null if that applies
 */
public record SubscriptionTerms(boolean endsAtShare, boolean endsAtOwnLimit, boolean ignoresLength,
        @Nullable AddressLimits imposedLimits,
        RateLimiter.@Nullable Rate imposedRate) {

    public static final SubscriptionTerms KEPT = new SubscriptionTerms(false, false, false, null, null);

    /** Returns whether the queue grows beyond a limit that its user has chosen. */
    boolean ignoresOwnLimit() {
        return !endsAtOwnLimit && (ignoresLength || imposedLimits != null);
    }
}
