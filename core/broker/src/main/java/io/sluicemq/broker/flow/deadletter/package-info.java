/** Republishes rejected, expired and overflowing messages through their dead-letter exchange, and breaks cycles. */
@NullMarked
package io.sluicemq.broker.flow.deadletter;

import org.jspecify.annotations.NullMarked;
