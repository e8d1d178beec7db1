/**
 * Local transactions, whose publishes and acknowledgements commit atomically with one journal record, and XA transactions,
 * whose branches commit in two phases across sessions and queues.
 */
@NullMarked
package io.sluicemq.broker.transaction;

import org.jspecify.annotations.NullMarked;
