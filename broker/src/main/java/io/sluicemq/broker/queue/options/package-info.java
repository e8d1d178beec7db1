/** Parses and validates the arguments of a queue declaration. */
package io.sluicemq.broker.queue.options;
