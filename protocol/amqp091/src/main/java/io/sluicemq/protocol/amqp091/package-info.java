/**
 * AMQP 0-9-1 with RabbitMQ's extensions and compatibility with the Qpid JMS client for AMQP 0-x.
 *
 * <p>{@link Amqp091Protocol} creates an {@code Amqp091Connection} per socket, which dispatches frames to its channels.
 * Each {@code Amqp091Channel} processes one request at a time and delegates to {@code ChannelTopologyHandler},
 * {@code ChannelPublishHandler}, {@code ChannelConsumeHandler} or {@code SessionTransaction}.
 *
 * <p>All state is confined to the connection's event loop, which also provides the clock and timers.
 */
@NullMarked
package io.sluicemq.protocol.amqp091;

import org.jspecify.annotations.NullMarked;
