package io.sluicemq.server.config.listener;

import io.sluicemq.base.option.HostPort;
import org.jspecify.annotations.Nullable;

/** One listener. The name appears in logs and errors; {@code tls} is null for plain TCP. */
public record ListenerConfig(String name, HostPort address, @Nullable TlsConfig tls) {

    public String scheme() {
        return tls == null ? "amqp" : "amqps";
    }
}
