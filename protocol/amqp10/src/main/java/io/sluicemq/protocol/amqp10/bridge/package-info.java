/**
 * Bridges and federations. {@link io.sluicemq.protocol.amqp10.bridge.BrokerLinkEngine} is the entry point, and
 * docs/internals/links.md describes the design. Like the rest of the module, it has no sockets or threads.
 */
package io.sluicemq.protocol.amqp10.bridge;
