/** Converts messages between AMQP 0-9-1 and other protocols. See docs/protocols/conversion.md for the mapping. */
@NullMarked
package io.sluicemq.protocol.amqp091.conversion;

import org.jspecify.annotations.NullMarked;
