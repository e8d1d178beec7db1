/** Republishes rejected, expired and overflowing messages through their dead-letter exchange, and breaks cycles. */
package io.sluicemq.broker.deadletter;
