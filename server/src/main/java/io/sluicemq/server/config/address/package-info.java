/** Reads and validates address settings, slow-consumer rules and virtual host limits. */
@NullMarked
package io.sluicemq.server.config.address;

import org.jspecify.annotations.NullMarked;
