package io.sluicemq.api.auth;

import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserLimits;
import io.sluicemq.base.MutableLimit;
import io.sluicemq.base.Quota;
import io.sluicemq.base.RateLimiter;

/**
 * The resource usage and limits of one user or virtual host. Thread-safe.
 *
 * @param channels channels or sessions; users only
 * @param queues for a user, only the limit: queues outlive users, so they are counted separately by user name
 * @param messageBytes the maximum message size
 */
public record ResourceQuotas(Quota connections, Quota channels, Quota queues, MutableLimit messageBytes,
        RateLimiter publishRate) {

    /** Creates quotas without limits. */
    public ResourceQuotas() {
        this(new Quota(), new Quota(), new Quota(), new MutableLimit(), new RateLimiter());
    }

    public void apply(UserLimits limits) {
        connections.limit(limits.max(UserLimit.CONNECTIONS));
        channels.limit(limits.max(UserLimit.CHANNELS));
        queues.limit(limits.max(UserLimit.QUEUES));
        messageBytes.set(limits.max(UserLimit.MESSAGE_BYTES));
        publishRate.setRate(
                new RateLimiter.Rate(limits.max(UserLimit.PUBLISH_RATE), limits.max(UserLimit.PUBLISH_BYTE_RATE)));
    }
}
