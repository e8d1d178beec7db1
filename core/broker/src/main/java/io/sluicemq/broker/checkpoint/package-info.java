/**
 * Keeps the journal and recovery time bounded: writes checkpoints of the running broker and tells compaction which
 * records are still live.
 */
@NullMarked
package io.sluicemq.broker.checkpoint;

import org.jspecify.annotations.NullMarked;
