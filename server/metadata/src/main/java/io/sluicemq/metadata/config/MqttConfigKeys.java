package io.sluicemq.metadata.config;

import io.sluicemq.api.session.ResumableSession;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.protocol.mqtt.MqttOptions;
import java.time.Duration;

/** Declares the {@code mqtt} options. */
public final class MqttConfigKeys {

    public static final Option<Integer> MAX_IN_FLIGHT = Option.of(
            "max-in-flight",
            OptionType.INT,
            "Maximum unacknowledged deliveries of one connection. A lower Receive Maximum of the client takes"
                    + " precedence.")
            .withUnit("messages")
            .between(1, 16_384)
            .defaultsTo(MqttOptions.DEFAULT.maxInFlight());

    public static final Option<Duration> MAX_SESSION_EXPIRY = Option.of(
            "max-session-expiry",
            OptionType.DURATION,
            "Maximum time for which a session and its messages are kept without a connection. If unset, the client"
                    + " decides, and a persistent session of version 3 never expires.")
            .between(Duration.ofSeconds(1), Duration.ofDays(3650))
            .example("7d");

    public static final ConfigSection MQTT = new ConfigSection(
            "mqtt", "MQTT settings.", MAX_IN_FLIGHT, MAX_SESSION_EXPIRY);

    private MqttConfigKeys() {}

    static MqttOptions read(ConfigValues mqtt) {
        return new MqttOptions(
                mqtt.get(MAX_IN_FLIGHT),
                mqtt.find(MAX_SESSION_EXPIRY).map(Duration::toMillis).orElse(ResumableSession.NEVER));
    }
}
