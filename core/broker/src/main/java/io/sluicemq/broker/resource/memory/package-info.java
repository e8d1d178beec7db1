/**
 * Message memory accounting. Each loop reports its usage ({@code LoopMemoryTracker}) to the broker-wide {@code MemoryBudget},
 * which triggers paging, raises the memory alarm and grants reservations for large messages. Memory and disk alarms
 * block producers while consumers continue.
 */
@NullMarked
package io.sluicemq.broker.resource.memory;

import org.jspecify.annotations.NullMarked;
