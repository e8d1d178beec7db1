/**
 * The durable state of a queue. {@code JournaledMessages} tracks it, {@code QueueSnapshot} encodes it for a checkpoint,
 * and {@code RecoveredMessages} rebuilds it at startup.
 */
@NullMarked
package io.sluicemq.broker.queue.checkpoint;

import org.jspecify.annotations.NullMarked;
