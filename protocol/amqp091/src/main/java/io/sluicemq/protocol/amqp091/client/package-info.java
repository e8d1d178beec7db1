/**
 * The client side of AMQP 0-9-1, which bridges, federations and shovels use. Like the server side, it is a state machine
 * without a socket, thread or clock of its own.
 */
@NullMarked
package io.sluicemq.protocol.amqp091.client;

import org.jspecify.annotations.NullMarked;
