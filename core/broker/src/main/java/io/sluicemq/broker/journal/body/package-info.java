/**
 * Writes and reads message bodies that are stored in chunks. {@code LoopBodyStore} schedules one event loop's writers and
 * readers, so that they leave journal capacity for small messages and share a fixed amount of memory.
 */
@NullMarked
package io.sluicemq.broker.journal.body;

import org.jspecify.annotations.NullMarked;
