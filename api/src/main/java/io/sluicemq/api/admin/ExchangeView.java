package io.sluicemq.api.admin;

import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;

/** A snapshot of an exchange, with the number of bindings that have it as their source. */
public record ExchangeView(String virtualHost, ExchangeSpec spec, int bindings) {}
