/**
 * The state of one message in a queue ({@code QueueEntry}) and of the consumer it is delivered to ({@code
 * QueueConsumer}). The parts of a queue keep their per-message and per-consumer state in these classes, which
 * avoids lookups and allocation. An architecture test forbids calls of their setters from outside the queue packages.
 */
@NullMarked
package io.sluicemq.broker.queue.entry;

import org.jspecify.annotations.NullMarked;
