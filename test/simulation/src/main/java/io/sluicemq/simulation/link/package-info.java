/** Deterministic simulation of brokers that run the real link engine over a simulated network and disks. */
package io.sluicemq.simulation.link;
