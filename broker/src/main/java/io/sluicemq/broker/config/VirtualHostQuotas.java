package io.sluicemq.broker.config;

import io.sluicemq.base.Quota;

/** A virtual host's connection, queue and message size limits; each may be {@link Quota#UNLIMITED}. */
public record VirtualHostQuotas(long maxConnections, long maxQueues, long maxMessageBytes) {

    public static final VirtualHostQuotas NONE =
            new VirtualHostQuotas(Quota.UNLIMITED, Quota.UNLIMITED, Quota.UNLIMITED);
}
