/**
 * The broker's side of a client connection. {@code ServerSession} authorizes each request and sends it to the loop that
 * owns its target: declarations to the virtual host, consumer requests to the queue, and publishes
 * ({@code PublishHandler}) through admission control and the journal to their queues.
 */
package io.sluicemq.broker.session;
