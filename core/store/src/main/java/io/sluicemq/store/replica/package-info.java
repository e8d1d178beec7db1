/**
 * Replicates the journal's directory through a consensus log. The leader's journal writes to a disk whose operations
 * are log entries, and every node applies the committed entries to its own files.
 */
@NullMarked
package io.sluicemq.store.replica;

import org.jspecify.annotations.NullMarked;
