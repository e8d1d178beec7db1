/**
 * Timers that expire messages by TTL ({@code ExpiryScheduler}) and delete unused queues ({@code QueueExpiryTimer}).
 */
package io.sluicemq.broker.queue.expiry;
