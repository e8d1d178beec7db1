/**
 * Timers that expire messages by TTL ({@code ExpiryScheduler}) and delete unused queues ({@code QueueExpiryTimer}).
 */
@NullMarked
package io.sluicemq.broker.queue.expiry;

import org.jspecify.annotations.NullMarked;
