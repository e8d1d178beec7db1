package io.sluicemq.server;

import io.sluicemq.api.users.Role;
import io.sluicemq.base.option.InvalidValue;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Settings;
import io.sluicemq.server.config.AddressesSection;
import io.sluicemq.server.config.Amqp10Section;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.HttpSection;
import io.sluicemq.server.config.LimitsSection;
import io.sluicemq.server.config.ListenersSection;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerOptions;
import io.sluicemq.server.config.StorageSection;
import io.sluicemq.server.config.UsersSection;
import io.sluicemq.server.config.VirtualHostsSection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Configures and starts a broker. Builder values override the {@link #config file}; defaults are listed in
 * {@code docs/configuration.md}. Validation happens in {@link #start}. Reusable, but not thread-safe.
 */
public final class SluiceMQBuilder {

    private static final Target WHOLE = (settings, problems) -> settings;

    private static final Place BY_DEFAULT = Place.of("default");

    private final Place place;
    private final String prefix;
    private final List<ConfigSource.Change> changes = new ArrayList<>();
    private Path file;

    SluiceMQBuilder() {
        this(Place.of("the builder"), "");
    }

    /** Errors report {@code place} as their source and put {@code prefix} before option names. */
    SluiceMQBuilder(Place place, String prefix) {
        this.place = place;
        this.prefix = prefix;
    }

    /** Sets the YAML configuration file. */
    public SluiceMQBuilder config(Path file) {
        this.file = file;
        return this;
    }

    /** Sets the TCP port; 0 picks a free port, available from {@link SluiceMQ#amqpPort}. */
    public SluiceMQBuilder port(int port) {
        return set("port", this::listener, ListenersSection.LISTENER_PORT, port);
    }

    /** Sets the host name or address to listen on; {@code 0.0.0.0} for all interfaces. */
    public SluiceMQBuilder host(String host) {
        return set("host", this::listener, ListenersSection.LISTENER_HOST, host);
    }

    /** Enables HTTP on this loopback port; 0 picks a free port, available from {@link SluiceMQ#httpUri}. */
    public SluiceMQBuilder httpPort(int port) {
        return http(HttpSection.HTTP_ENABLED, true).http(HttpSection.HTTP_PORT, port);
    }

    /** Sets an {@code http} option, such as {@link HttpSection#HTTP_MAX_CONNECTIONS}. */
    public <T> SluiceMQBuilder http(Option<T> option, T value) {
        if (!HttpSection.HTTP.entries().contains(option)) {
            throw new IllegalArgumentException(option.key() + " is not an option of section http");
        }
        return set(
                option.key(), (settings, problems) -> settings.enter(HttpSection.HTTP, place), option, value);
    }

    /** Sets the data directory, which is created if missing and locked by the broker. */
    public SluiceMQBuilder data(Path folder) {
        return set("data", WHOLE, ServerOptions.DATA, folder);
    }

    /** Sets the virtual hosts, replacing the default {@code /}. */
    public SluiceMQBuilder virtualHosts(String... names) {
        return set("virtualHosts", WHOLE, ServerOptions.VIRTUAL_HOSTS, List.of(names));
    }

    /** Adds a user with access to all virtual hosts. Adding a user disables {@code guest}. */
    public SluiceMQBuilder user(String name, String password) {
        changes.add((settings, problems) -> addUser(settings, problems, name, password));
        return this;
    }

    /** Adds a user with access to the given virtual hosts only. */
    public SluiceMQBuilder user(String name, String password, Set<String> virtualHosts) {
        List<String> allowed = List.copyOf(virtualHosts);
        changes.add((settings, problems) -> {
            Settings user = addUser(settings, problems, name, password);
            put(user, problems, "user " + name, UsersSection.USER_VIRTUAL_HOSTS, allowed);
        });
        return this;
    }

    /** Sets the admin role of a previously added user. Users have no role by default. */
    public SluiceMQBuilder role(String name, Role role) {
        changes.add((settings, problems) -> settings.list(UsersSection.USERS).stream()
                .filter(user -> user.find(UsersSection.USER_NAME).equals(Optional.ofNullable(name)))
                .findFirst()
                .ifPresentOrElse(
                        user -> put(user, problems, "the role of " + name, UsersSection.USER_ROLE, role),
                        () -> problems.add(Problem.of(
                                place, UsersSection.USERS.key(), "cannot set the role of unknown user '" + name + "'"))));
        return this;
    }

    /** Sets whether loopback clients may log in with SASL ANONYMOUS. */
    public SluiceMQBuilder anonymousLogin(boolean allowed) {
        return set("anonymousLogin", WHOLE, ServerOptions.ANONYMOUS_LOGIN, allowed);
    }

    /** Sets the number of event loop threads. */
    public SluiceMQBuilder loops(int count) {
        return set("loops", WHOLE, ServerOptions.LOOPS, count);
    }

    /** Sets how long an event loop may delay socket reads to batch small writes; zero disables this. */
    public SluiceMQBuilder longestRest(Duration limit) {
        return set("longestRest", WHOLE, ServerOptions.LONGEST_REST, limit);
    }

    /** Sets a {@code limits} option, such as {@link LimitsSection#MAX_MESSAGE_SIZE}. */
    public <T> SluiceMQBuilder limit(Option<T> limit, T value) {
        if (!LimitsSection.LIMITS.entries().contains(limit)) {
            throw new IllegalArgumentException(limit.key() + " is not an option of section limits");
        }
        return set(
                limit.key(), (settings, problems) -> settings.enter(LimitsSection.LIMITS, place), limit, value);
    }

    /** Sets an {@code amqp10} option, such as {@link Amqp10Section#AUTO_CREATE_QUEUES}. */
    public <T> SluiceMQBuilder amqp10(Option<T> option, T value) {
        if (!Amqp10Section.AMQP10.entries().contains(option)) {
            throw new IllegalArgumentException(option.key() + " is not an option of section amqp10");
        }
        return set(
                option.key(), (settings, problems) -> settings.enter(Amqp10Section.AMQP10, place), option, value);
    }

    /** Adds to the file's address settings; patterns must be unique. See also {@link SluiceMQ#addressSettings}. */
    public SluiceMQBuilder addressSettings(AddressSetting... rules) {
        for (AddressSetting rule : List.of(rules)) {
            changes.add((settings, problems) -> rule.addTo(settings, place, problems));
        }
        return this;
    }

    /**
     * Appends a slow-consumer rule for queues bound to a topic. The first key that covers a queue's binding applies.
     *
     * @param key dot-separated words; {@code *} matches one word, {@code #} zero or more
     */
    public SluiceMQBuilder topic(String key, ConsumerSetting consumer) {
        changes.add((settings, problems) -> {
            if (settings.list(AddressesSection.TOPICS).stream()
                    .anyMatch(other -> other.find(AddressesSection.TOPIC_KEY).equals(Optional.ofNullable(key)))) {
                problems.add(Problem.of(place, AddressesSection.TOPICS.key(),
                        AddressesSection.TOPICS.key() + " contains '" + key + "' twice"));
            }
            Settings topic = settings.add(AddressesSection.TOPICS, place);
            try {
                topic.set(AddressesSection.TOPIC_KEY, key, place);
            } catch (InvalidValue e) {
                problems.add(Problem.invalidValue(
                        place, AddressesSection.TOPIC_KEY.key(), AddressesSection.TOPIC_KEY, String.valueOf(key),
                        e.expected()));
            }
            consumer.addTo(topic, place, problems);
        });
        return this;
    }

    /** Limits the total messages in a virtual host; producers are blocked at the limit. Null means unlimited. */
    public SluiceMQBuilder virtualHostLimit(String virtualHost, Long maxSizeBytes, Long maxMessages) {
        changes.add((settings, problems) -> {
            if (settings.list(VirtualHostsSection.VIRTUAL_HOST_LIMITS).stream().anyMatch(
                    other -> other.find(VirtualHostsSection.LIMITED_HOST).equals(Optional.ofNullable(virtualHost)))) {
                problems.add(Problem.of(place, VirtualHostsSection.VIRTUAL_HOST_LIMITS.key(),
                        "duplicate limits for virtual host '" + virtualHost + "'"));
            }
            Settings limit = settings.add(VirtualHostsSection.VIRTUAL_HOST_LIMITS, place);
            put(limit, problems, "virtual host name", VirtualHostsSection.LIMITED_HOST, virtualHost);
            if (maxSizeBytes != null) {
                put(limit, problems, "maxSizeBytes", VirtualHostsSection.HOST_MAX_SIZE_BYTES, maxSizeBytes);
            }
            if (maxMessages != null) {
                put(limit, problems, "maxMessages", VirtualHostsSection.HOST_MAX_MESSAGES, maxMessages);
            }
        });
        return this;
    }

    /** Sets a {@code storage} option, such as {@link StorageSection#SYNC}. */
    public <T> SluiceMQBuilder storage(Option<T> option, T value) {
        if (!StorageSection.STORAGE.entries().contains(option)) {
            throw new IllegalArgumentException(option.key() + " is not an option of section storage");
        }
        return set(
                option.key(), (settings, problems) -> settings.enter(StorageSection.STORAGE, place), option, value);
    }

    /**
     * Starts a broker and returns once it accepts connections.
     *
     * @throws StartFailure if an option is invalid, a port cannot be bound or the data directory is unusable
     */
    public SluiceMQ start() {
        try {
            return SluiceMQ.start(source().read());
        } catch (ConfigException e) {
            throw StartFailure.of(e);
        }
    }

    SluiceMQBuilder changed(ConfigSource.Change change) {
        changes.add(change);
        return this;
    }

    /** Sets the data directory unless the file or an earlier override does. */
    SluiceMQBuilder defaultData(Path folder) {
        changes.add((settings, problems) -> {
            if (!settings.has(ServerOptions.DATA)) {
                put(settings, problems, "data", ServerOptions.DATA, folder, BY_DEFAULT);
            }
        });
        return this;
    }

    /** Sets {@code http.enabled} unless the file or an earlier override does. */
    SluiceMQBuilder defaultHttp(boolean enabled) {
        changes.add((settings, problems) -> {
            if (!settings.section(HttpSection.HTTP).has(HttpSection.HTTP_ENABLED)) {
                put(
                        settings.enter(HttpSection.HTTP, BY_DEFAULT), problems, "http", HttpSection.HTTP_ENABLED,
                        enabled,
                        BY_DEFAULT);
            }
        });
        return this;
    }

    ServerConfig toConfig() throws ConfigException {
        return source().read().config();
    }

    ConfigSource source() {
        return new ConfigSource(file, place, changes);
    }

    private <T> SluiceMQBuilder set(String word, Target target, Option<T> option, T value) {
        changes.add((settings, problems) -> {
            Settings section = target.in(settings, problems);
            if (section != null) {
                put(section, problems, word, option, value);
            }
        });
        return this;
    }

    private <T> void put(Settings section, List<Problem> problems, String word, Option<T> option, T value) {
        put(section, problems, word, option, value, place);
    }

    private <T> void put(
            Settings section, List<Problem> problems, String word, Option<T> option, T value, Place from) {
        try {
            section.set(option, value, from);
        } catch (InvalidValue e) {
            problems.add(Problem.invalidValue(from, prefix + word, option, String.valueOf(value), e.expected()));
        }
    }

    private Settings addUser(Settings settings, List<Problem> problems, String name, String password) {
        if (settings.list(UsersSection.USERS).stream()
                .anyMatch(other -> other.find(UsersSection.USER_NAME).equals(Optional.ofNullable(name)))) {
            problems.add(Problem.of(place, UsersSection.USERS.key(), "duplicate user '" + name + "'"));
        }
        Settings user = settings.add(UsersSection.USERS, place);
        put(user, problems, "user name", UsersSection.USER_NAME, name);
        put(user, problems, "the password of " + name, UsersSection.USER_PASSWORD, password);
        return user;
    }

    /** The listener that {@link #port} and {@link #host} apply to: {@code amqp}, or the only one configured. */
    private Settings listener(Settings settings, List<Problem> problems) {
        Set<String> names = settings.sections(ListenersSection.LISTENERS).keySet();
        if (names.isEmpty() || names.contains(ListenersSection.DEFAULT_LISTENER)) {
            return settings.enter(ListenersSection.LISTENERS, ListenersSection.DEFAULT_LISTENER, place);
        }
        if (names.size() == 1) {
            return settings.enter(ListenersSection.LISTENERS, names.iterator().next(), place);
        }
        String message = prefix + "host and " + prefix + "port are ambiguous: the file defines listeners "
                + String.join(", ", names) + " and none is named " + ListenersSection.DEFAULT_LISTENER;
        problems.add(Problem.of(place, ListenersSection.LISTENERS.key(), message));
        return null;
    }

    /** Finds the section of an option; reports a problem and returns null if it is ambiguous. */
    @FunctionalInterface
    private interface Target {
        Settings in(Settings settings, List<Problem> problems);
    }
}
