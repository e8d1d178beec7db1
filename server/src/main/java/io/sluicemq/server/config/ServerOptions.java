package io.sluicemq.server.config;

import io.sluicemq.base.option.Entry;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.base.option.Section;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Declares the configuration's structure. The YAML reader, the builder, the command line, the JSON Schema and the
 * reference in {@code docs/configuration.md} are all derived from these declarations.
 */
public final class ServerOptions {

    public static final String DEFAULT_VIRTUAL_HOST = "/";

    public static final Option<Path> DATA = Option.of(
            "data",
            OptionType.PATH,
            "Data directory, used by this broker only and created if missing. A relative path is resolved against the"
                    + " working directory. If unset, `sluicemq serve` uses `data` and an embedded broker keeps"
                    + " everything in memory.")
            .example("data");

    public static final Option<Integer> LOOPS = Option.of(
            "loops",
            OptionType.INT,
            "Number of event loop threads that serve connections and queues.")
            .between(1, 1024)
            .defaultsTo(() -> Runtime.getRuntime().availableProcessors(), "one per processor")
            .example("4");

    public static final Option<Duration> LONGEST_REST = Option.of(
            "longest-rest",
            OptionType.DURATION,
            "Maximum time an event loop may delay socket reads to batch many small pipelined writes, which saves CPU."
                    + " Reads are delayed only while throughput does not suffer; latency can rise by up to twice this"
                    + " value. `0s` disables it.")
            .between(Duration.ZERO, Duration.ofMillis(100))
            .defaultsTo(Duration.ofMillis(1));

    public static final Option<Boolean> ANONYMOUS_LOGIN = Option.of(
            "anonymous-login",
            OptionType.BOOLEAN,
            "Allow loopback clients to log in with SASL ANONYMOUS.")
            .defaultsTo(false);

    public static final Option<List<String>> VIRTUAL_HOSTS = Option.of(
            "virtual-hosts",
            OptionType.listOf(Names.NAME),
            "Virtual hosts: isolated namespaces of queues and exchanges. Clients use `/` by default.")
            .defaultsTo(List.of(DEFAULT_VIRTUAL_HOST));

    public static final Section ROOT = new Section(
            "",
            "Broker configuration.",
            DATA,
            StorageSection.STORAGE,
            ListenersSection.LISTENERS,
            HttpSection.HTTP,
            VIRTUAL_HOSTS,
            UsersSection.USERS,
            UsersSection.USERS_FILE,
            ANONYMOUS_LOGIN,
            LOOPS,
            LONGEST_REST,
            LimitsSection.LIMITS,
            Amqp10Section.AMQP10,
            AddressesSection.ADDRESS_SETTINGS,
            AddressesSection.TOPICS,
            VirtualHostsSection.VIRTUAL_HOST_LIMITS);

    /** The entries that a reload applies; all others require a restart. */
    public static final List<Entry> AT_ONCE = List.of(AddressesSection.ADDRESS_SETTINGS, AddressesSection.TOPICS,
            VirtualHostsSection.VIRTUAL_HOST_LIMITS, UsersSection.USERS, UsersSection.USERS_FILE);

    private ServerOptions() {}
}
