/** Counters, histograms and recent events. Each loop updates its own without synchronization; queries sum them. */
@NullMarked
package io.sluicemq.broker.observe.metrics;

import org.jspecify.annotations.NullMarked;
