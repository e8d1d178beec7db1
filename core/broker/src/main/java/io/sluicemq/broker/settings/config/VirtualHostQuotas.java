package io.sluicemq.broker.settings.config;

import io.sluicemq.base.Quota;
import io.sluicemq.base.RateLimiter;

/** A virtual host's connection, queue, message size and rate limits; each may be {@link Quota#UNLIMITED}. */
public record VirtualHostQuotas(long maxConnections, long maxQueues, long maxMessageBytes,
        RateLimiter.Rate publishRate) {

    public static final VirtualHostQuotas NONE =
            new VirtualHostQuotas(Quota.UNLIMITED, Quota.UNLIMITED, Quota.UNLIMITED, RateLimiter.Rate.UNLIMITED);
}
