/** A workload and a model that account for every confirmed message, on a simulated or a real broker. */
package io.sluicemq.testkit.conservation;
