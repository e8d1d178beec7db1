/** Starts brokers in child JVMs with the JVM options of {@code bin/sluicemq}. */
package io.sluicemq.process;
