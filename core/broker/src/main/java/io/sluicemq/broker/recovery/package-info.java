/** Rebuilds the topology and queue contents from the journal at start-up. Start at {@code JournalReplayer}. */
@NullMarked
package io.sluicemq.broker.recovery;

import org.jspecify.annotations.NullMarked;
