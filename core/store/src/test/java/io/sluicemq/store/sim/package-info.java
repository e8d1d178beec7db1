/** A deterministic disk and worker scheduler for simulation tests. */
package io.sluicemq.store.sim;
