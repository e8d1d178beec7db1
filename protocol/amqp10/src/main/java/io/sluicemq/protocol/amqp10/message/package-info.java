/**
 * Parsing, encoding and conversion of AMQP 1.0 messages (part 3). Data that is only forwarded is never decoded into
 * objects. Each class is stateless or confined to one event loop.
 */
@NullMarked
package io.sluicemq.protocol.amqp10.message;

import org.jspecify.annotations.NullMarked;
