package io.sluicemq.metadata.config;

import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;

/** Declares the {@code amqp10} options. */
public final class Amqp10ConfigKeys {

    public static final Option<Integer> PRODUCER_WINDOW_MESSAGES = Option.of(
            "producer-window-messages",
            OptionType.INT,
            "Maximum credit per producer link, regardless of message size. See also `limits.producer-window-size`.")
            .withUnit("messages")
            .between(1, 65_535)
            .defaultsTo(1_000);

    public static final ConfigSection AMQP10 = new ConfigSection(
            "amqp10",
            "AMQP 1.0 settings.",
            PRODUCER_WINDOW_MESSAGES);

    private Amqp10ConfigKeys() {}
}
