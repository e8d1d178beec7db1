package io.sluicemq.server;

import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.Place;
import io.sluicemq.base.option.Problem;
import io.sluicemq.base.option.Section;
import io.sluicemq.base.option.Settings;
import io.sluicemq.security.Users;
import io.sluicemq.server.config.ConfigException;
import io.sluicemq.server.config.HttpSection;
import io.sluicemq.server.config.ListenerConfig;
import io.sluicemq.server.config.ListenersSection;
import io.sluicemq.server.config.RequiredOptions;
import io.sluicemq.server.config.ServerConfig;
import io.sluicemq.server.config.ServerOptions;
import io.sluicemq.server.config.TlsConfig;
import io.sluicemq.server.config.UsersSection;
import io.sluicemq.server.config.YamlReader;
import io.sluicemq.server.users.StoredUsers;
import io.sluicemq.server.users.UserRegistry;
import io.sluicemq.server.users.UsersFile;
import io.sluicemq.transport.Tls;
import io.sluicemq.transport.TlsException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A reloadable configuration: a file plus overrides from a builder or the command line. Immutable.
 *
 * @param file the YAML file, or null
 * @param place the source that errors report for the overrides
 */
record ConfigSource(Path file, Place place, List<Change> changes) {

    ConfigSource {
        changes = List.copyOf(changes);
    }

    /** The HTTP server's key in maps by listener name. No listener can have an empty name. */
    static final String HTTP = "";

    @FunctionalInterface
    interface Change {
        void apply(Settings settings, List<Problem> problems);
    }

    /**
     * A loaded configuration, both as written and as validated.
     *
     * @param tls TLS material by listener name or {@link #HTTP}; no entry for plain TCP
     * @param stored the contents of the users file, or null
     * @param users the configured and stored users combined
     */
    record Reading(
            ConfigSource source, Settings settings, ServerConfig config, Map<String, Tls> tls, StoredUsers stored,
            Users users) {

        /** Null for plain HTTP. */
        Tls httpTls() {
            return tls.get(HTTP);
        }
    }

    /** Reads the configuration file and the files it refers to. */
    Reading read() throws ConfigException {
        List<Problem> problems = new ArrayList<>();
        Settings settings = file == null
                ? new Settings(ServerOptions.ROOT, place)
                : YamlReader.read(file, ServerOptions.ROOT, problems);
        for (Change change : changes) {
            change.apply(settings, problems);
        }
        if (problems.isEmpty()) {
            // The YAML reader has checked the file, but an override may have added an incomplete section.
            RequiredOptions.check(settings, problems);
        }
        ServerConfig config = ServerConfig.of(settings, problems);
        StoredUsers stored = stored(config);
        return new Reading(this, settings, config, tls(settings, config), stored, users(settings, config, stored));
    }

    /** Returns null if the users file is optional and absent. */
    private static StoredUsers stored(ServerConfig config) throws ConfigException {
        UsersFile file = config.usersFile() == null ? null : new UsersFile(config.usersFile());
        return file != null && (config.usersFileRequired() || file.exists()) ? file.read() : null;
    }

    private static Users users(Settings settings, ServerConfig config, StoredUsers stored) throws ConfigException {
        try {
            return UserRegistry.assemble(config.users(), stored);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(List.of(Problem.of(
                    settings.place(UsersSection.USERS), UsersSection.USERS.key(), e.getMessage())));
        }
    }

    private static Map<String, Tls> tls(Settings settings, ServerConfig config) throws ConfigException {
        Map<String, Tls> read = new HashMap<>();
        List<Problem> problems = new ArrayList<>();
        for (ListenerConfig listener : config.listeners()) {
            String key = ListenersSection.LISTENERS.key() + "." + listener.name() + "."
                    + ListenersSection.LISTENER_TLS.key();
            read(listener.name(), listener.tls(), settings.sections(ListenersSection.LISTENERS).get(listener.name()),
                    ListenersSection.LISTENER_TLS, key, read, problems);
        }
        read(HTTP, config.http().tls(), settings.section(HttpSection.HTTP), HttpSection.HTTP_TLS,
                HttpSection.HTTP.key() + "." + HttpSection.HTTP_TLS.key(), read, problems);
        if (!problems.isEmpty()) {
            throw new ConfigException(problems);
        }
        return Map.copyOf(read);
    }

    /** @param tls null for plain TCP */
    private static void read(
            String name, TlsConfig tls, Settings within, Section inner, String key, Map<String, Tls> read,
            List<Problem> problems) {
        if (tls == null) {
            return;
        }
        try {
            read.put(name, Tls.read(tls.certificate(), tls.key(), tls.clientCa(), tls.clientAuth(), tls.minVersion()));
        } catch (TlsException e) {
            problems.add(problem(within.section(inner), key, e));
        }
    }

    private static Problem problem(Settings section, String key, TlsException wrong) {
        Option<Path> option = switch (wrong.part()) {
            case CERTIFICATE -> ListenersSection.TLS_CERTIFICATE;
            case KEY -> ListenersSection.TLS_KEY;
            case CLIENT_CA -> ListenersSection.TLS_CLIENT_CA;
        };
        String expected = switch (wrong.part()) {
            case CERTIFICATE -> "a file with the listener's certificate";
            case KEY -> "a file with the certificate's private key";
            case CLIENT_CA -> "a file with CA certificates";
        };
        return Problem.invalidValue(
                section.place(option),
                key + "." + option.key(),
                option,
                option.type().format(section.get(option)),
                expected + " (" + wrong.getMessage() + ")");
    }
}
