package io.sluicemq.protocol.common.connection;

import io.sluicemq.protocol.common.ProtocolContext;
import java.time.Duration;

/**
 * The limits of one protocol's connections.
 *
 * @param handshakeTimeout the maximum time from the first byte until a virtual host is open
 * @param closeTimeout the maximum time to wait for the peer's response to a close
 */
public record ConnectionLimits(Duration handshakeTimeout, Duration closeTimeout, long maxMessageBytes) {

    public static final Duration DEFAULT_CLOSE_TIMEOUT = Duration.ofSeconds(10);

    static ConnectionLimits of(ProtocolContext context) {
        return new ConnectionLimits(
                context.settings().handshakeTimeout(),
                DEFAULT_CLOSE_TIMEOUT,
                context.settings().maxMessageBytes());
    }
}
