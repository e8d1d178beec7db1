package io.sluicemq.protocol.common.connection;

import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.protocol.common.ProtocolContext;
import java.time.Duration;

/**
 * The limits of one protocol's connections.
 *
 * @param handshakeTimeout the maximum time from the first byte until a virtual host is open
 * @param closeTimeout the maximum time to wait for the peer's response to a close
 * @param maxParkedBytes the bytes of queued commands above which reading pauses; also the limit on the blocked
 *     publishes of a client without flow control
 * @param fullAddressLog shared by all connections
 */
public record ConnectionLimits(
        Duration handshakeTimeout,
        Duration closeTimeout,
        long maxMessageBytes,
        int maxParkedBytes,
        LogRateLimiter fullAddressLog) {

    public static final Duration DEFAULT_CLOSE_TIMEOUT = Duration.ofSeconds(10);
    public static final int DEFAULT_MAX_PARKED_BYTES = 256 * 1024;

    static ConnectionLimits of(ProtocolContext context) {
        return new ConnectionLimits(
                context.settings().handshakeTimeout(),
                DEFAULT_CLOSE_TIMEOUT,
                context.settings().maxMessageBytes(),
                DEFAULT_MAX_PARKED_BYTES,
                context.fullAddressLog());
    }
}
