/** Rebuilds the topology and queue contents from the journal at start-up. Start at {@code RecoveredBrokerState}. */
package io.sluicemq.broker.recovery;
