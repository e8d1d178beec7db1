/** Reads and validates address settings, slow-consumer rules and virtual host limits. */
@NullMarked
package io.sluicemq.metadata.config.address;

import org.jspecify.annotations.NullMarked;
