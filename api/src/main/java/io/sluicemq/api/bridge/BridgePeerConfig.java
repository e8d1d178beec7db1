package io.sluicemq.api.bridge;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How to reach and log in to the other broker.
 *
 * @param urls at least one; tried in turn
 * @param user null, like {@code password}, for SASL EXTERNAL or ANONYMOUS
 * @param tls applies to {@code amqps} URLs
 * @param virtualHost the remote virtual host; null for the peer's default
 * @param addressTemplate the remote address, in which {@code {name}} stands for the local name; null to follow the
 *     conventions of the peer's product
 */
public record BridgePeerConfig(
        List<BridgeUrl> urls,
        @Nullable String user,
        @Nullable String password,
        BridgeTlsConfig tls,
        @Nullable String virtualHost,
        @Nullable String addressTemplate,
        Duration maxRetryInterval) {

    public BridgePeerConfig {
        urls = List.copyOf(urls);
    }

    /** Omits the password. */
    @Override
    public String toString() {
        return "BridgePeerConfig[urls=" + urls + ", user=" + user + "]";
    }
}
