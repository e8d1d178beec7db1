package io.sluicemq.api;

import io.sluicemq.base.Ceiling;
import io.sluicemq.base.Quota;

/**
 * The resource usage and limits of one user or virtual host. Thread-safe.
 *
 * @param channels channels or AMQP 1.0 sessions; users only
 * @param queues for a user, only the limit: queues outlive users, so they are counted separately by user name
 * @param messageBytes the maximum message size
 * @param keptLinks the maximum number of suspended AMQP 1.0 links; users only
 */
public record Usage(Quota connections, Quota channels, Quota queues, Ceiling messageBytes, Ceiling keptLinks) {

    /** Creates quotas without limits. */
    public Usage() {
        this(new Quota(), new Quota(), new Quota(), new Ceiling(), new Ceiling());
    }
}
