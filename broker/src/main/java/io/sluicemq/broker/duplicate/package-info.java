/** Discards publishes and rejects commits that repeat a recent duplicate ID. */
package io.sluicemq.broker.duplicate;
