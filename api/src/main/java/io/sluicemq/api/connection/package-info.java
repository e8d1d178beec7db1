/** Per-connection components shared by all protocols. Each is owned by its connection's event loop. */
@NullMarked
package io.sluicemq.api.connection;

import org.jspecify.annotations.NullMarked;
