/** Carries the messaging protocols over WebSocket (RFC 6455), on the same listeners. */
@NullMarked
package io.sluicemq.transport.websocket;

import org.jspecify.annotations.NullMarked;
