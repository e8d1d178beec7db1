/** Fills brokers to their limits, and requires that workers which publish before they acknowledge empty them. */
package io.sluicemq.simulation.drain;
