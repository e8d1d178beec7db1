/** Discards publishes and rejects commits that repeat a recent duplicate ID. */
@NullMarked
package io.sluicemq.broker.flow.duplicate;

import org.jspecify.annotations.NullMarked;
