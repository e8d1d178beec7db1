/** Counters, histograms and recent events. Each loop updates its own without synchronization; queries sum them. */
package io.sluicemq.broker.metrics;
