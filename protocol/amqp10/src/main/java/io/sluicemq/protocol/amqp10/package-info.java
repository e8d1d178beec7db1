/**
 * AMQP 1.0 (ISO/IEC 19464) connections, sessions and links. Mutable state is owned by the connection's event loop,
 * except for the broker-wide {@code LinkNameRegistry}.
 */
@NullMarked
package io.sluicemq.protocol.amqp10;

import org.jspecify.annotations.NullMarked;
