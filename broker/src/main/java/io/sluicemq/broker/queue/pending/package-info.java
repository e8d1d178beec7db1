/**
 * Bookkeeping for the messages in a queue. {@code PendingMessages} counts the ready ones, {@code ProducerThrottle}
 * slows producers while they accumulate, and {@code DequeueHandler} releases or dead-letters those that leave.
 */
package io.sluicemq.broker.queue.pending;
