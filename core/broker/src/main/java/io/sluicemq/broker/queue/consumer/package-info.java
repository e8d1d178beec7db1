/**
 * Decides which of a queue's consumers may receive a message: by priority and round-robin order, single active
 * consumer, message group and undeliverable-here marks.
 */
@NullMarked
package io.sluicemq.broker.queue.consumer;

import org.jspecify.annotations.NullMarked;
