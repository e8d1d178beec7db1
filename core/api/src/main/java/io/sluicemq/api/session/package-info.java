/** The entry point to the broker: connections, sessions and their transactions. */
@NullMarked
package io.sluicemq.api.session;

import org.jspecify.annotations.NullMarked;
