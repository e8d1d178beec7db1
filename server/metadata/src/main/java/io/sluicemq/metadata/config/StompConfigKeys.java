package io.sluicemq.metadata.config;

import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.protocol.stomp.StompOptions;
import java.util.List;

/** Declares the {@code stomp} options. */
public final class StompConfigKeys {

    public static final Option<String> BARE_NAMES = Option.of(
            "bare-names",
            OptionType.oneOf(List.of("queue", "topic")),
            "The type of a new destination whose name has no prefix such as `/queue/`. ActiveMQ uses `queue`, and"
                    + " Artemis uses `topic`.")
            .defaultsTo("queue");

    public static final Option<String> NACK = Option.of(
            "nack",
            OptionType.oneOf(List.of("dead-letter", "requeue")),
            "The effect of a NACK frame without a `requeue` header. ActiveMQ uses `dead-letter`, and RabbitMQ uses"
                    + " `requeue`.")
            .defaultsTo("dead-letter");

    public static final ConfigSection STOMP = new ConfigSection("stomp", "STOMP settings.", BARE_NAMES, NACK);

    private StompConfigKeys() {}

    static StompOptions read(ConfigValues stomp) {
        return new StompOptions(stomp.get(BARE_NAMES).equals("topic"), stomp.get(NACK).equals("requeue"));
    }
}
