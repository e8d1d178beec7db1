/** A queue's side of links to other brokers: demand, loop prevention, sequence numbers and in-doubt messages. */
@NullMarked
package io.sluicemq.broker.feature.link.queue;

import org.jspecify.annotations.NullMarked;
