/**
 * The interfaces through which the parts of a queue use the queue itself and the broker's journal, dead-lettering,
 * message memory and metrics.
 */
package io.sluicemq.broker.queue.context;
