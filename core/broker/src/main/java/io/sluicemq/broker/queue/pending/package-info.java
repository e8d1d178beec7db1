/**
 * The state that the parts of a queue share ({@code QueueState}), and the bookkeeping for its messages.
 * {@code PendingMessages} counts the ready ones, {@code ProducerThrottle} slows producers while they accumulate, and
 * {@code DequeueHandler} releases or dead-letters those that leave.
 */
@NullMarked
package io.sluicemq.broker.queue.pending;

import org.jspecify.annotations.NullMarked;
