/** The queues, exchanges, bindings and policies that the configuration declares. */
@NullMarked
package io.sluicemq.server.config.declaration;

import org.jspecify.annotations.NullMarked;
