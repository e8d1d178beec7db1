/** Reads and validates address settings, slow-consumer rules and virtual host limits. */
package io.sluicemq.server.config.address;
