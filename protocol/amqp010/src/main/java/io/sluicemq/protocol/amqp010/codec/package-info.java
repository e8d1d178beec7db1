/** The frames, structs and maps of AMQP 0-10. Decoding checks every length before it allocates. */
@NullMarked
package io.sluicemq.protocol.amqp010.codec;

import org.jspecify.annotations.NullMarked;
