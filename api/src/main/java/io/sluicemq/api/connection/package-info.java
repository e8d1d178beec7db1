/** Per-connection components shared by all protocols. Each is owned by its connection's event loop. */
package io.sluicemq.api.connection;
