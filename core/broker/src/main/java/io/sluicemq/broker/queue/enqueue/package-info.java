/**
 * Adds messages to a queue after admission control has let them through. {@code EnqueueHandler} decides whether each is
 * delivered, stored, scheduled or rejected; {@code OverflowPolicyHandler} enforces length limits and the ring policy.
 */
@NullMarked
package io.sluicemq.broker.queue.enqueue;

import org.jspecify.annotations.NullMarked;
