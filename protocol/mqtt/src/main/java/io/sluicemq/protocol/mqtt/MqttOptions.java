package io.sluicemq.protocol.mqtt;

import io.sluicemq.api.session.ResumableSession;

/**
 * The configuration of MQTT.
 *
 * @param maxInFlight the unacknowledged deliveries of one connection
 * @param maxSessionExpiryMillis how long a session may outlive its connection, or {@link ResumableSession#NEVER}
 */
public record MqttOptions(int maxInFlight, long maxSessionExpiryMillis) {
    public static final MqttOptions DEFAULT = new MqttOptions(256, ResumableSession.NEVER);
}
