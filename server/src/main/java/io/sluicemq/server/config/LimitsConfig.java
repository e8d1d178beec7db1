package io.sluicemq.server.config;

import io.sluicemq.base.option.Settings;
import java.time.Duration;

/**
 * The values of {@link LimitsSection#LIMITS}. Sizes are in bytes.
 *
 * @param loginFailures per minute and client address
 * @param heartbeat whole seconds; zero disables heartbeats
 */
public record LimitsConfig(
        int maxConnections,
        int maxUnauthenticatedConnections,
        Duration handshakeTimeLimit,
        int loginFailures,
        int channelMax,
        int frameMax,
        Duration heartbeat,
        int maxMessageSize,
        long messageMemory) {

    static LimitsConfig of(Settings limits) {
        return new LimitsConfig(
                limits.get(LimitsSection.MAX_CONNECTIONS),
                limits.get(LimitsSection.MAX_UNAUTHENTICATED_CONNECTIONS),
                limits.get(LimitsSection.HANDSHAKE_TIME_LIMIT),
                limits.get(LimitsSection.LOGIN_FAILURES),
                limits.get(LimitsSection.CHANNEL_MAX),
                Math.toIntExact(limits.get(LimitsSection.FRAME_MAX)),
                limits.get(LimitsSection.HEARTBEAT),
                Math.toIntExact(limits.get(LimitsSection.MAX_MESSAGE_SIZE)),
                limits.get(LimitsSection.MESSAGE_MEMORY));
    }
}
