/** A deterministic simulation of replicas and broker engines on a fake consensus log. */
package io.sluicemq.simulation.cluster;
