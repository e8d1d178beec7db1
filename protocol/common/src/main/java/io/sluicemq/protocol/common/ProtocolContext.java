package io.sluicemq.protocol.common;

import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.session.Broker;
import io.sluicemq.base.LogRateLimiter;
import java.util.concurrent.TimeUnit;

/**
 * The services that all connections of a protocol share. Thread-safe.
 *
 * @param handshakeLog limits logging caused by clients that have not opened a virtual host
 */
public record ProtocolContext(
        Broker broker,
        Authenticator authenticator,
        ProtocolSettings settings,
        LogRateLimiter handshakeLog) {

    private static final long LOG_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(10);

    public ProtocolContext(Broker broker, Authenticator authenticator, ProtocolSettings settings) {
        this(broker, authenticator, settings, new LogRateLimiter(LOG_PERIOD_NANOS, 10));
    }
}
