/** Simulates the broker's optional features, each with its own workload and oracle. */
@NullMarked
package io.sluicemq.simulation.feature;

import org.jspecify.annotations.NullMarked;
