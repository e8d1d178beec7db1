package io.sluicemq.protocol.common.address;

/** A destination as a JMS client names it, without protocol-specific prefixes. */
public record JmsDestination(String name, boolean topic, boolean temporary) {}
