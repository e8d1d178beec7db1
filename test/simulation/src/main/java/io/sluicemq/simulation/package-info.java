/** Deterministic simulation of the real broker core and journal on simulated loops, clock, disk and workers. */
package io.sluicemq.simulation;
