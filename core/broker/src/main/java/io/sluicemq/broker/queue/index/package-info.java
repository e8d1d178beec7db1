/**
 * Data structures that order a queue's resident, paged, scheduled and unacknowledged messages. They perform no I/O and
 * know nothing of policies. Start with {@code ReadyMessages}.
 */
@NullMarked
package io.sluicemq.broker.queue.index;

import org.jspecify.annotations.NullMarked;
