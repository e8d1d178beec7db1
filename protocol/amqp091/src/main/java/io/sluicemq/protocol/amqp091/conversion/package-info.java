/** Converts messages between AMQP 0-9-1 and other protocols. See docs/protocols/conversion.md for the mapping. */
package io.sluicemq.protocol.amqp091.conversion;
