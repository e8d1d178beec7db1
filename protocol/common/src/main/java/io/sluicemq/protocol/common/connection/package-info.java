/** The lifecycle, login, flow control and output of a connection. All state is confined to its event loop. */
@NullMarked
package io.sluicemq.protocol.common.connection;

import org.jspecify.annotations.NullMarked;
