/** AMQP 1.0 frame encoding and decoding (part 2), using the types and codec of Apache Qpid protonj2. */
@NullMarked
package io.sluicemq.protocol.amqp10.codec;

import org.jspecify.annotations.NullMarked;
