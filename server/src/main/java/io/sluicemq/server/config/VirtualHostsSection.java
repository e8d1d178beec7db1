package io.sluicemq.server.config;

import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.base.option.Section;
import io.sluicemq.base.option.SectionList;

/** Declares the {@code virtual-host-limits} options. */
public final class VirtualHostsSection {

    public static final Option<String> LIMITED_HOST =
            Option.of("name", Names.NAME, "The virtual host, one of `virtual-hosts`.").required()
                    .example("/");

    public static final Option<Long> HOST_MAX_SIZE_BYTES = Option.of(
            "max-size-bytes",
            OptionType.SIZE,
            "Maximum total size of the messages in the virtual host. Producers are blocked beyond it.")
            .atLeast(1L)
            .example("1GiB");

    public static final Option<Long> HOST_MAX_MESSAGES = Option.of(
            "max-messages",
            OptionType.LONG,
            "Maximum number of messages in the virtual host. Producers are blocked beyond it.")
            .counting("messages")
            .atLeast(1L)
            .example("1000000");

    public static final Option<Long> HOST_MAX_CONNECTIONS = Option.of(
            "max-connections", OptionType.LONG, "Maximum connections to the virtual host.")
            .counting("connections")
            .atLeast(0L)
            .example("1000");

    public static final Option<Long> HOST_MAX_QUEUES = Option.of(
            "max-queues", OptionType.LONG, "Maximum number of queues. Lowering it does not delete queues.")
            .counting("queues")
            .atLeast(0L)
            .example("10000");

    public static final Option<Long> HOST_MAX_MESSAGE_SIZE = Option.of(
            "max-message-size",
            OptionType.SIZE,
            "Maximum message size in the virtual host. `limits.max-message-size` also applies.")
            .atLeast(1L)
            .example("1MiB");

    public static final SectionList VIRTUAL_HOST_LIMITS = new SectionList(
            "virtual-host-limits",
            "Limits by virtual host. Reloadable, but a host's first total size or message limit requires a restart.",
            LIMITED_HOST,
            new Section("HOST", "One virtual host.", LIMITED_HOST, HOST_MAX_SIZE_BYTES, HOST_MAX_MESSAGES,
                    HOST_MAX_CONNECTIONS, HOST_MAX_QUEUES, HOST_MAX_MESSAGE_SIZE));

    private VirtualHostsSection() {}
}
