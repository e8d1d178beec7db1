/** A message queue and its parts. */
package io.sluicemq.broker.queue;
