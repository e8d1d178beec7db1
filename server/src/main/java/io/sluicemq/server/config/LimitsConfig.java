package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigValues;
import java.time.Duration;

/**
 * The values of {@link LimitConfigKeys#LIMITS}. Sizes are in bytes.
 *
 * @param maxLoginFailures per minute and client address
 * @param heartbeat whole seconds; zero disables heartbeats
 * @param transactionTimeout zero disables the timeout
 */
public record LimitsConfig(
        int maxConnections,
        int maxUnauthenticatedConnections,
        Duration handshakeTimeout,
        int maxLoginFailures,
        int channelMax,
        int frameMax,
        Duration heartbeat,
        int maxMessageSize,
        long maxTransactionSize,
        Duration transactionTimeout,
        long messageMemory,
        long topologyMemory,
        long connectionMemory) {

    static LimitsConfig of(ConfigValues limits) {
        return new LimitsConfig(
                limits.get(LimitConfigKeys.MAX_CONNECTIONS),
                limits.get(LimitConfigKeys.MAX_UNAUTHENTICATED_CONNECTIONS),
                limits.get(LimitConfigKeys.HANDSHAKE_TIMEOUT),
                limits.get(LimitConfigKeys.MAX_LOGIN_FAILURES),
                limits.get(LimitConfigKeys.CHANNEL_MAX),
                Math.toIntExact(limits.get(LimitConfigKeys.FRAME_MAX)),
                limits.get(LimitConfigKeys.HEARTBEAT),
                Math.toIntExact(limits.get(LimitConfigKeys.MAX_MESSAGE_SIZE)),
                limits.get(LimitConfigKeys.MAX_TRANSACTION_SIZE),
                limits.get(LimitConfigKeys.TRANSACTION_TIMEOUT),
                limits.get(LimitConfigKeys.MESSAGE_MEMORY),
                limits.get(LimitConfigKeys.TOPOLOGY_MEMORY),
                limits.get(LimitConfigKeys.CONNECTION_MEMORY));
    }
}
