/**
 * The interfaces between the AMQP 1.0 state machines and the link engine, for connections to other brokers. On such a
 * connection either side may attach links. All calls run on the connection's event loop.
 */
@NullMarked
package io.sluicemq.protocol.amqp10.peer;

import org.jspecify.annotations.NullMarked;
