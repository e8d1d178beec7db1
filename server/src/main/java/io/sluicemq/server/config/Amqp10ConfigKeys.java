package io.sluicemq.server.config;

import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;

/** Declares the {@code amqp10} options. */
public final class Amqp10ConfigKeys {

    public static final Option<Boolean> AUTO_CREATE_QUEUES = Option.of(
            "auto-create-queues",
            OptionType.BOOLEAN,
            "Create a missing queue when an AMQP 1.0, Core, OpenWire or STOMP client uses it. Otherwise the client"
                    + " receives an error (`amqp:not-found` in AMQP 1.0).")
            .defaultsTo(true);

    public static final Option<Long> PRODUCER_WINDOW_SIZE = Option.of(
            "producer-window-size",
            OptionType.SIZE,
            "Maximum bytes in flight per producer link. Link credit is this size divided by the recent message size,"
                    + " and at least one.")
            .between(1L << 10, 64L << 20)
            .defaultsTo(256L << 10);

    public static final Option<Integer> PRODUCER_WINDOW_MESSAGES = Option.of(
            "producer-window-messages",
            OptionType.INT,
            "Maximum credit per producer link, regardless of message size.")
            .withUnit("messages")
            .between(1, 65_535)
            .defaultsTo(1_000);

    public static final ConfigSection AMQP10 = new ConfigSection(
            "amqp10",
            "AMQP 1.0 settings.",
            AUTO_CREATE_QUEUES,
            PRODUCER_WINDOW_SIZE,
            PRODUCER_WINDOW_MESSAGES);

    private Amqp10ConfigKeys() {}
}
