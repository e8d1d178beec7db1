/** The AMQP 0-10 message header and its conversion to and from other protocols. */
@NullMarked
package io.sluicemq.protocol.amqp010.message;

import org.jspecify.annotations.NullMarked;
