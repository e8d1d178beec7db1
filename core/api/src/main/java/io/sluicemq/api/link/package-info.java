/** Bridges and federations: their configuration, outbound connections and status. */
@NullMarked
package io.sluicemq.api.link;

import org.jspecify.annotations.NullMarked;
