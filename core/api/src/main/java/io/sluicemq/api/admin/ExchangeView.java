package io.sluicemq.api.admin;

import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;

/**
 * A snapshot of an exchange.
 *
 * @param bindings the number of bindings that have it as their source
 * @param published the messages that producers have sent to it since the broker started
 * @param routed those messages, once for each queue to which they were routed
 * @param publishRate per second since an earlier snapshot, as is {@code routeRate}
 */
public record ExchangeView(String virtualHost, ExchangeSpec spec, int bindings, long published, long routed,
        double publishRate, double routeRate) {}
