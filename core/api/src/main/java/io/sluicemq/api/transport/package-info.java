/** The interface between a network connection and the protocol that serves it. */
@NullMarked
package io.sluicemq.api.transport;

import org.jspecify.annotations.NullMarked;
