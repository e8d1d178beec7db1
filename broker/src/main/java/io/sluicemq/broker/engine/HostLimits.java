package io.sluicemq.broker.engine;

import io.sluicemq.base.Quota;

/** A virtual host's connection, queue and message size limits; each may be {@link Quota#UNLIMITED}. */
public record HostLimits(long maxConnections, long maxQueues, long maxMessageBytes) {

    public static final HostLimits NONE = new HostLimits(Quota.UNLIMITED, Quota.UNLIMITED, Quota.UNLIMITED);
}
