/**
 * An append-only journal with concurrent appends, group commit, reads by position, crash recovery and compaction. It is
 * independent of queues and messages.
 *
 * <p>Start at {@link io.sluicemq.store.Journal}. The design and file formats are in {@code docs/internals/journal.md}.
 */
@NullMarked
package io.sluicemq.store;

import org.jspecify.annotations.NullMarked;
