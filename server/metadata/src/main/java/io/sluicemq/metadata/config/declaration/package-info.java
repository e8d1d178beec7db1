/** The queues, exchanges, bindings and policies that the configuration declares. */
@NullMarked
package io.sluicemq.metadata.config.declaration;

import org.jspecify.annotations.NullMarked;
