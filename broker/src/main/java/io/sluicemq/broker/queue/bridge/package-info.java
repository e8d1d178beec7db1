/** A queue's side of links to other brokers: demand, loop prevention, sequence numbers and in-doubt messages. */
@NullMarked
package io.sluicemq.broker.queue.bridge;

import org.jspecify.annotations.NullMarked;
