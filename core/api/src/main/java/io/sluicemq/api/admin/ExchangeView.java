package io.sluicemq.api.admin;

import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;

/**
 * A snapshot of an exchange.
 *
 * @param bindings the number of bindings that have it as their source
 * @param published the messages that producers have sent to it since the broker started
 */
public record ExchangeView(String virtualHost, ExchangeSpec spec, int bindings, long published) {}
