/**
 * The services of one event loop and communication between loops: queue proxies, callbacks,
 * batched queries, and backpressure when another loop or the journal is behind.
 */
@NullMarked
package io.sluicemq.broker.eventloop;

import org.jspecify.annotations.NullMarked;
