/**
 * The broker's side of a client connection. {@code ServerSession} has its life cycle. Its parts authorize each request
 * and send it to the loop that owns its target: {@code SessionTopology} to the virtual host, {@code SessionConsumers} to
 * the queue, and {@code SessionProducers} through admission control and the journal to the queues.
 */
@NullMarked
package io.sluicemq.broker.session;

import org.jspecify.annotations.NullMarked;
